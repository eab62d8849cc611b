package shim

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// lease is a timer on CLOCK_BOOTTIME, which goes on while the machine sleeps. The host has to
// set it again and again. A host that hangs, is dead or is cut off doesn't.
type lease struct {
	timer    *os.File
	deadline int64 // nanoseconds of CLOCK_BOOTTIME; zero if the lease has no end
}

func newLease() (*lease, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("timerfd_create: %w", err)
	}
	return &lease{timer: os.NewFile(uintptr(fd), "lease")}, nil
}

// watch calls passed each time that the deadline has passed.
func (l *lease) watch(passed func()) {
	expirations := make([]byte, 8)
	for {
		if _, err := l.timer.Read(expirations); err != nil {
			return
		}
		passed()
	}
}

func (l *lease) set(deadline int64) error {
	if deadline < 0 {
		deadline = 1 // long ago
	}
	l.deadline = deadline
	raw, err := l.timer.SyscallConn()
	if err != nil {
		return err
	}
	at := unix.ItimerSpec{Value: unix.NsecToTimespec(deadline)} // zero disarms; the past fires at once
	var setErr error
	err = raw.Control(func(fd uintptr) {
		setErr = unix.TimerfdSettime(int(fd), unix.TFD_TIMER_ABSTIME, &at, nil)
	})
	if err != nil {
		return err
	}
	return setErr
}

// over reports whether the deadline has passed: a timer may have been set anew
// after it fired.
func (l *lease) over() bool { return over(l.deadline) }

func over(deadline int64) bool { return deadline != 0 && Boottime() >= deadline }

// Boottime is now, in nanoseconds of CLOCK_BOOTTIME.
func Boottime() int64 {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) // it can't fail: the clock exists
	return ts.Nano()
}

// setLease takes the host's new deadline. If the new lease isn't over, the workers that the end of
// the last lease has closed or frozen are opened and thawed.
func (s *shim) setLease(deadline int64) {
	if err := s.lease.set(deadline); err != nil {
		_ = logError(fmt.Errorf("set the lease: %w", err))
		s.lease.deadline = 1 // a lease that can't be set counts as over
	}
	if s.lease.over() {
		s.leaseEnded()
		return
	}
	for _, c := range s.workers {
		if c.frozen {
			c.thaw()
		}
		c.mark.open()
	}
}

// setMark opens a new worker to marked calls, unless the lease has ended.
func (s *shim) setMark(c *child) {
	if s.lease.over() {
		c.mark.close()
	} else {
		c.mark.open()
	}
}

// leaseEnded closes every worker to marked calls and freezes the workers that run a marked call.
// The marks are read twice. A host that saw the worker open has set its mark by the first reading.
// A host that sets it later is refused, and at worst the worker is frozen without need.
func (s *shim) leaseEnded() {
	if !s.lease.over() {
		return
	}
	for _, c := range s.workers {
		c.mark.close()
	}
	s.freeze(s.marked())
	s.freeze(s.marked())
}

// marked returns the workers with a marked call that aren't frozen yet.
func (s *shim) marked() []*child {
	var out []*child
	for _, c := range s.workers {
		if c.mark.marked() && !c.frozen && c.exit == nil {
			out = append(out, c)
		}
	}
	return out
}
