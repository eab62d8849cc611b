package shim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// The controllers of cgroup v2 that limits need.
const (
	controllerMemory = "memory"
	controllerPIDs   = "pids"
	controllerCPU    = "cpu"
)

var errNoController = errors.New("the limit can't be set through a cgroup: its cgroup v2 controller isn't delegated to the host (with systemd, set Delegate=yes)")

// cgroupHome is the cgroup for the pairs' folders: this process's own, or its parent when that
// was delegated and this process is in a leaf of it (systemd's Delegate= and
// DelegateSubgroup=). Only a cgroup without processes of its own can have controllers for its
// children.
func cgroupHome(own string) string {
	above := filepath.Dir(own)
	for _, attr := range []string{"user.delegate", "trusted.delegate"} {
		var value [1]byte
		n, err := unix.Getxattr(above, attr, value[:])
		delegated := err == nil && n == 1 && value[0] == '1'
		if delegated && unix.Access(filepath.Join(above, "cgroup.procs"), unix.W_OK) == nil {
			return above
		}
	}
	return own
}

// enable turns a controller on for the workers' cgroups, and reports whether it's on. It tries
// once. It's only called for a limit that was asked for, so without limits nothing changes.
func (c *cgroups) enable(controller string) bool {
	if known, ok := c.enabled[controller]; ok {
		return known
	}
	if c.enabled == nil {
		c.enabled = map[string]bool{}
	}
	ok := delegate(filepath.Dir(c.dir), controller) && delegate(c.dir, controller)
	c.enabled[controller] = ok
	return ok
}

// delegate turns a controller on for the children of a cgroup. The kernel refuses a controller
// that the cgroup hasn't got itself, and refuses every controller while the cgroup has processes of
// its own.
func delegate(dir, controller string) bool {
	switch {
	case listed(dir, "cgroup.subtree_control", controller):
		return true
	case !listed(dir, "cgroup.controllers", controller):
		return false
	}
	return writeCgroup(dir, "cgroup.subtree_control", "+"+controller) == nil
}

func listed(dir, file, controller string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, file)) // without the file there are no controllers
	return slices.Contains(strings.Fields(string(text)), controller)
}

// set writes a limit of one of the cgroup's controllers. A nil cgroup has no controllers.
func (c *cgroup) set(controller, file, value string) error {
	if c == nil || !c.of.enable(controller) {
		return errNoController
	}
	return writeCgroup(c.dir, file, value)
}

// limitMemory limits the memory of all processes in the cgroup together. Above the limit the
// kernel kills all of them.
func (c *cgroup) limitMemory(bytes int64) error {
	err := c.set(controllerMemory, "memory.max", strconv.FormatInt(bytes, 10))
	if err == nil {
		_ = writeCgroup(c.dir, "memory.oom.group", "1") // without this file, an older kernel kills only one of the processes
		_ = writeCgroup(c.dir, "memory.swap.max", "0")  // there may be no swap
	}
	return err
}

func (c *cgroup) limitProcesses(n int) error {
	return c.set(controllerPIDs, "pids.max", strconv.Itoa(n))
}

// cpuPeriod is the kernel's default period for cpu.max, in microseconds.
const cpuPeriod = 100_000

func (c *cgroup) limitCPU(cpus float64) error {
	const least = 1000 // the smallest quota that the kernel takes, in microseconds
	return c.set(controllerCPU, "cpu.max", fmt.Sprintf("%d %d", max(int64(cpus*cpuPeriod), least), cpuPeriod))
}

// overMemory reports whether the kernel has killed a process for the cgroup's memory limit. It
// must be called before the cgroup is removed.
func (c *cgroup) overMemory() bool {
	if c == nil || !c.of.enabled[controllerMemory] {
		return false
	}
	events, _ := os.ReadFile(filepath.Join(c.dir, "memory.events")) // the file is missing if the cgroup is gone
	for line := range strings.Lines(string(events)) {
		if n, ok := strings.CutPrefix(strings.TrimSpace(line), "oom_kill "); ok {
			return n != "0"
		}
	}
	return false
}
