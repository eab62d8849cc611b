//go:build unix

package cli

import (
	"errors"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// exitPoll is how often a timedProcess is looked for while its end is awaited.
const exitPoll = 10 * time.Millisecond

// timedProcess is the process of a host on a system without handles for processes. Its start time tells it
// from a later process with its pid.
type timedProcess struct {
	pid     int
	start   time.Time
	startOf func(pid int) (time.Time, error) // fails with proc.ErrGone for a process that has ended
}

// openTimedProcess finds the process that a record names, or fails with proc.ErrGone. The host had the pid
// when it began, so a process that has started since is another one.
func openTimedProcess(r assembly.Record, startOf func(pid int) (time.Time, error)) (*timedProcess, error) {
	if r.PID <= 0 {
		return nil, proc.ErrGone
	}
	start, err := startOf(r.PID)
	if err != nil {
		return nil, err
	}
	if start.After(r.StartedAt) {
		return nil, proc.ErrGone
	}
	return &timedProcess{pid: r.PID, start: start, startOf: startOf}, nil
}

func (p *timedProcess) terminate() error {
	if err := p.check(); err != nil {
		return err
	}
	err := syscall.Kill(p.pid, syscall.SIGTERM)
	if errors.Is(err, syscall.ESRCH) {
		return proc.ErrGone
	}
	return err
}

func (p *timedProcess) exited(within time.Duration) bool {
	deadline := time.Now().Add(within)
	for !errors.Is(p.check(), proc.ErrGone) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(exitPoll)
	}
	return true
}

func (p *timedProcess) close() {}

// check fails with proc.ErrGone once the pid is free, or another process's.
func (p *timedProcess) check() error {
	start, err := p.startOf(p.pid)
	if err == nil && !start.Equal(p.start) {
		return proc.ErrGone
	}
	return err
}
