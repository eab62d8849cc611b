package shim

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// The descriptors that guard and shim get beside the host's connection.
const (
	listenerFD = 4 // where later hosts connect
	lockFD     = 5 // its lock says that the folder is in use
	lifelineFD = 6 // the shim's alone: it ends with the guard
)

// isolatedArg asks for a PID namespace around the shim.
const isolatedArg = "pidns"

// runGuard starts the shim, waits for its end, and kills the processes that the shim leaves. They
// become the guard's children, since the guard is the nearest subreaper. runGuard returns when no
// child is left.
func runGuard(args []string) int {
	if err := harden(); err != nil {
		return logError(err)
	}
	closeInherited()
	sweepCgroups()
	self, err := proc.Identify(os.Getpid())
	if err != nil {
		return logError(err)
	}
	name := cgroupName(self)
	socket := socketName(listenerFD)
	shim, lifeline, err := startShim(append([]string{name}, args...))
	if err != nil {
		return logError(err)
	}
	leaveWorkingFolder() // only now, since the program's initializers run there in the shim too
	for _, fd := range []int{connFD, listenerFD} {
		_ = unix.Close(fd) // they are the shim's now, and must close when the shim ends
	}
	guardShim(shim)
	_ = lifeline.Close() // the guard had to hold it open until here
	if root, err := cgroupRoot(); err == nil {
		removeCgroups(filepath.Join(root, name))
	}
	_ = os.Remove(socket) // it may be gone with its folder
	return 0
}

// guardShim keeps the shim awake while it lives, kills all that it leaves, and
// returns when no child is left.
func guardShim(shim int) {
	dead := false
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WUNTRACED, nil)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil: // no children any more
			return
		case pid == shim && status.Stopped():
			_ = unix.Kill(shim, unix.SIGCONT) // our unreaped child
		case pid == shim:
			dead = true
		}
		if dead {
			killDescendants()
		}
	}
}

// killDescendants kills all that descends from the guard by now. The end of a process makes
// its children the guard's own, and the wait for them returns again.
func killDescendants() {
	all, err := proc.All()
	for err != nil {
		_ = logError(err)
		time.Sleep(acceptPause)
		all, err = proc.All()
	}
	for _, s := range proc.Below(os.Getpid(), all) {
		proc.Kill(s.ID)
	}
}

// closeInherited closes the descriptors that the host had inherited from its own parent: the
// guard and every worker would hold them open until their end. The host's other descriptors
// are close-on-exec.
func closeInherited() {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		_ = logError(err)
		return
	}
	for _, e := range entries {
		fd, err := strconv.Atoi(e.Name())
		if err != nil || fd < lifelineFD {
			continue
		}
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		if err == nil && flags&unix.FD_CLOEXEC == 0 {
			_ = unix.Close(fd) // the guard doesn't use it
		}
	}
}

// socketName is where a listener listens.
func socketName(fd int) string {
	name, err := unix.Getsockname(fd)
	if err != nil {
		return ""
	}
	if unixName, ok := name.(*unix.SockaddrUnix); ok {
		return unixName.Name
	}
	return ""
}

// harden prepares the guard and the shim alike: they adopt orphans, and end for no signal but
// SIGKILL.
func harden() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("become a subreaper: %w", err)
	}
	// An ignored signal would stay ignored in the workers; a signal that is caught doesn't. The
	// channel is never read.
	signal.Notify(make(chan os.Signal, 1))
	// No core dumps: a crash of a worker with a model in memory writes gigabytes.
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("forbid core dumps: %w", err)
	}
	return nil
}

// leaveWorkingFolder lets the file system of the host's working folder be unmounted while the pair lives.
func leaveWorkingFolder() {
	if err := os.Chdir("/"); err != nil {
		_ = logError(err)
	}
}

// startShim executes this binary as the shim. It returns the writing end of a pipe, which the
// guard holds open: the shim sees it close when the guard dies.
func startShim(args []string) (pid int, lifeline *os.File, err error) {
	r, w, err := os.Pipe()
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = r.Close() }() // the shim has its own descriptor
	sys := &syscall.SysProcAttr{Setsid: true}
	if args[len(args)-1] == isolatedArg {
		// The kernel ends a PID namespace with its first process, which is the shim. The shim dies with the
		// guard, so nothing is left even when all are killed at once.
		sys.Cloneflags = unix.CLONE_NEWPID | unix.CLONE_NEWNS
		sys.Pdeathsig = unix.SIGKILL
	}
	argv := append([]string{shimName}, args...)
	pid, err = syscall.ForkExec("/proc/self/exe", argv, &syscall.ProcAttr{ //nolint:gosec // this very program
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2, connFD, listenerFD, lockFD, r.Fd()},
		Sys:   sys,
	})
	if err != nil {
		_ = w.Close() // no shim reads from it
		return 0, nil, fmt.Errorf("start the shim: %w", err)
	}
	return pid, w, nil
}

// logError writes to the pair's log and returns a failure's exit code.
func logError(err error) int {
	_, _ = fmt.Fprintf(os.Stderr, "%s[%d]: %v\n", filepath.Base(os.Args[0]), os.Getpid(), err) // a failure to write has nowhere to go
	return 1
}
