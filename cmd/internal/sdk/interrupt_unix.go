//go:build unix

package sdk

import (
	"os/exec"
	"syscall"
)

// interruptGroup has the program and all that it starts interrupted when its context ends,
// as Ctrl-C would.
func interruptGroup(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
}
