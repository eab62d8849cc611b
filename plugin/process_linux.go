package plugin

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// isolate makes the worker the leader of its own session and group. PDEATHSIG ends it with the
// thread that forks it.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
}

// awaitExit blocks until the child has ended and leaves it unreaped, so that its pid stays its
// own. It reports false where the system can't do that; then it hasn't waited.
func awaitExit(pid int) bool {
	for {
		err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return true
		}
	}
}

// askForStack makes a worker print its stack, and reports whether it could be told to. The signal is
// SIGSTKFLT, which Linux never sends and programs don't use: the Python SDK handles it,
// a Go program prints the stacks of its goroutines and ends, and any other program ends without a
// core dump. The signal goes to the worker alone and not to its group, because a worker that waits
// for a program would go on when that program ended.
func askForStack(worker driver.Process) bool {
	return proc.Signal(proc.ID{PID: worker.PID, Start: worker.StartTime}, unix.SIGSTKFLT)
}

// wantsCPU reports whether a thread of a process runs, or waits for a CPU or a disk.
func wantsCPU(pid int) bool {
	threads, _ := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/task") // a process that is gone has none
	return slices.ContainsFunc(threads, func(thread os.DirEntry) bool {
		id, _ := strconv.Atoi(thread.Name()) // Read refuses zero
		s, err := proc.Read(id)
		return err == nil && (s.State == 'R' || s.State == 'D')
	})
}

// limit turns core dumps off: a crash of a worker with a model in memory writes gigabytes.
func limit(pid int) {
	_ = unix.Prlimit(pid, unix.RLIMIT_CORE, &unix.Rlimit{}, nil) // a worker that has died already has no limits
}
