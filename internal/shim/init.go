//go:build linux

package shim

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// A process is the guard or the shim if it was executed under one of these names, and connFD
// is a Unix socket: its connection to the host.
const (
	guardName = "snakepit-guard"
	shimName  = "snakepit-shim"
	connFD    = 3
)

// init runs the guard or the shim in a process that was started as one, and doesn't return
// there. In any other process it does nothing.
func init() {
	run := role(os.Args)
	if run == nil {
		return
	}
	runtime.LockOSThread() // the main thread forks, and its end is the process's
	os.Exit(run())
}

// role returns the main function of the guard or the shim, or nil if the process is neither. The
// name alone isn't enough, since any process can be given that.
func role(args []string) func() int {
	if len(args) < 2 || !isUnixSocket(connFD) {
		return nil
	}
	switch args[0] {
	case guardName:
		return func() int { return runGuard(args[1:]) }
	case shimName:
		return runShim
	}
	return nil
}

func isUnixSocket(fd int) bool {
	domain, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN)
	return err == nil && domain == unix.AF_UNIX
}
