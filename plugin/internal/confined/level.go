package confined

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sandbox"
)

// Level returns the level at which a worker's code is confined. It fails if that is less than the policy asks for.
// The kernel doesn't show Landlock. The SDK applies it before the filter, and before any untrusted code runs.
func Level(worker int, policy sandbox.Policy) (string, error) {
	pid := worker
	if policy.Supervised {
		pid = supervisorOf(worker)
	}
	if pid == 0 || !isConfined(pid) {
		return "", errors.New("the worker has started without a seccomp filter, or with privileges; install the host's own SDK with `snakepit install-sdk`")
	}
	if hasOwnNamespaces(pid) {
		return sandbox.Namespaces, nil
	}
	if policy.Namespaces == sandbox.Required {
		return "", errors.New("the worker has started without the namespaces that sandbox.namespaces requires")
	}
	return sandbox.Landlock, nil
}

// supervisorOf returns the confined child of a trusted worker, or zero. With a pid namespace it may be a grandchild.
func supervisorOf(worker int) int {
	for _, child := range childrenOf(worker) {
		for _, pid := range append([]int{child}, childrenOf(child)...) {
			if isConfined(pid) {
				return pid
			}
		}
	}
	return 0
}

// childrenOf returns at least the children of a process's first thread.
func childrenOf(parent int) (children []int) {
	listed, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", parent))
	for field := range strings.FieldsSeq(string(listed)) {
		pid, _ := strconv.Atoi(field) // the kernel writes numbers
		children = append(children, pid)
	}
	if err == nil {
		return children
	}
	all, _ := proc.All() // the kernel lacks CONFIG_PROC_CHILDREN
	for _, s := range proc.NewTree(all)[parent] {
		children = append(children, s.PID)
	}
	return children
}

// isConfined compares a process with the host, which may have a container's filter itself.
func isConfined(pid int) bool {
	its, own := fieldsOf(pid, "status"), fieldsOf(os.Getpid(), "status")
	hasNoCapability := strings.Trim(its["CapPrm"], "0") == ""
	return its["NoNewPrivs"] == "1" && hasNoCapability && number(its["Seccomp_filters"]) > number(own["Seccomp_filters"])
}

func hasOwnNamespaces(pid int) bool {
	for _, kind := range []string{"user", "mnt", "net", "ipc"} {
		its, err := os.Readlink(pathOf(pid, "ns/"+kind))
		own, _ := os.Readlink("/proc/self/ns/" + kind) // if the kernel lacks it, the worker's is missing too
		if err != nil || its == own {
			return false
		}
	}
	return true
}

func pathOf(pid int, name string) string { return "/proc/" + strconv.Itoa(pid) + "/" + name }

// fieldsOf reads a file of lines like "Name: value". The result is empty if the process is gone.
func fieldsOf(pid int, name string) map[string]string {
	text, _ := os.ReadFile(pathOf(pid, name))
	fields := map[string]string{}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, ":")
		fields[key] = strings.TrimSpace(value)
	}
	return fields
}

// number reads a field like "3" or "12 kB". It's zero for a missing field.
func number(field string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSuffix(field, " kB"), 10, 64)
	return n
}
