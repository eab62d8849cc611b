package plugin

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/windows"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type signal = syscall.Signal

const (
	sigTerm = syscall.SIGTERM
	sigKill = syscall.SIGKILL
)

func isolate(*exec.Cmd) {}

// awaitExit blocks until the child has ended, and reports true. The pid stays the child's for as
// long as its os.Process has a handle. Nothing keeps a process from waiting for its child; if
// something did, the child would be killed, and no other process.
func awaitExit(pid int) bool {
	const notInherited = false
	h, err := windows.OpenProcess(windows.SYNCHRONIZE, notInherited, uint32(pid)) //nolint:gosec // a pid is positive
	if err != nil {
		return true
	}
	defer func() { _ = windows.CloseHandle(h) }()           // nothing was written
	_, _ = windows.WaitForSingleObject(h, windows.INFINITE) // as above
	return true
}

// signalGroup ends the process; Windows has no groups to signal, and no signal that asks a process to end.
func signalGroup(pid int, sig signal) {
	if sig != sigKill {
		return
	}
	if p, err := os.FindProcess(pid); err == nil {
		_ = p.Kill() // it has ended already
	}
}

func exitOf(state *os.ProcessState, err error) errdefs.Exit {
	if err != nil {
		return errdefs.Exit{Code: -1}
	}
	return errdefs.Exit{Code: state.ExitCode()}
}
