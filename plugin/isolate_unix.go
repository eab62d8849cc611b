//go:build unix && !linux

package plugin

import (
	"os/exec"
	"syscall"
)

// isolate makes the worker leader of its own session and group.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
}

// awaitExit reports false: these systems can't wait for a child without reaping it, or Go has no call
// for that.
func awaitExit(int) bool { return false }
