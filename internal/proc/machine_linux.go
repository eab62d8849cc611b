package proc

import (
	"os"
	"strings"
)

// BootID identifies this run of the kernel. It's empty if the id can't be read.
func BootID() string { return readWord("/proc/sys/kernel/random/boot_id") }

// MachineID names this installation. It's empty if the installation has no name.
func MachineID() string { return readWord("/etc/machine-id") }

// PIDNamespace names the namespace that our pids are counted in.
func PIDNamespace() string {
	ns, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return ""
	}
	return ns
}

func readWord(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
