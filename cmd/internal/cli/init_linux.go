package cli

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// isInit reports whether this is the first process of its PID namespace, as in
// a container without an init. Orphaned processes then become its children.
func isInit() bool { return os.Getpid() == 1 }

// reaper runs the program as a child and does the work of an init: it forwards signals
// and reaps orphans. The host itself can't, because it waits for its own children.
type reaper struct {
	mu   sync.Mutex // guards main; held while it's signalled or reaped, so that no signal goes to a pid that is free again
	main int        // the program; its successor after an upgrade
}

// runAsInit runs the program and returns its exit code, or that of its successor after an
// upgrade. The kernel then ends all remaining processes.
func runAsInit() int {
	r := &reaper{}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, forwardedSignals()...)
	var err error
	r.main, err = syscall.ForkExec("/proc/self/exe", os.Args, &syscall.ProcAttr{ //nolint:gosec // this very program
		Env: os.Environ(), Files: []uintptr{0, 1, 2},
	})
	if err != nil {
		_, _ = fmt.Fprintf(os.Stderr, "snakepit: run below the first process: %v\n", err) // a failed write can't be reported
		return 1
	}
	ended := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { r.forwardSignals(signals, ended) })
	code := r.reap()
	close(ended)
	wg.Wait()
	return code
}

// forwardedSignals are the signals for the program. On a terminal the program gets an interrupt
// directly, so SIGINT and SIGQUIT are left out there.
func forwardedSignals() []os.Signal {
	all := []os.Signal{unix.SIGTERM, unix.SIGHUP, unix.SIGUSR2}
	if !term.IsTerminal(0) {
		all = append(all, unix.SIGINT, unix.SIGQUIT)
	}
	return all
}

func (r *reaper) forwardSignals(signals <-chan os.Signal, ended <-chan struct{}) {
	for {
		select {
		case s := <-signals:
			r.mu.Lock()
			if sig, ok := s.(syscall.Signal); ok && r.main != 0 {
				_ = unix.Kill(r.main, sig) // our unreaped child
			}
			r.mu.Unlock()
		case <-ended:
			return
		}
	}
}

// reap reaps all children until the program has ended without a successor.
func (r *reaper) reap() int {
	for {
		err := unix.Waitid(unix.P_ALL, 0, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return 1 // there are no children, which can't happen while the program runs
		}
		if code, over := r.reapAll(); over {
			return code
		}
	}
}

func (r *reaper) reapAll() (code int, over bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if pid <= 0 || err != nil {
			return 0, false
		}
		if pid != r.main {
			continue
		}
		r.main = findSuccessor()
		if r.main == 0 {
			return exitCodeOf(status), true
		}
	}
}

func exitCodeOf(status unix.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}

// findSuccessor finds the process that took over from a program that has ended: a child with the same
// command line. The result is zero if there is no such process.
func findSuccessor() int {
	all, err := proc.All()
	if err != nil {
		return 0
	}
	for _, s := range all {
		if s.PPID == os.Getpid() && !s.Dead() && proc.CommandLine(s.PID) == proc.CommandLine(os.Getpid()) {
			return s.PID
		}
	}
	return 0
}
