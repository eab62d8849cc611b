package proc

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Handle is one process, held by a pidfd. A signal through it reaches this process or none,
// even after its pid is used again. It's safe for concurrent use, Close included.
type Handle struct {
	id ID
	fd int

	mu     sync.Mutex // guards the fields below
	users  int        // how many calls are using fd just now
	closed bool
}

// Open takes hold of a process and makes sure that it has the start time in id. It fails
// with [ErrGone]; then nothing was signalled and nothing is held.
func Open(id ID) (*Handle, error) {
	fd, err := unix.PidfdOpen(id.PID, 0)
	if errors.Is(err, unix.ESRCH) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) {
		return nil, ErrGone
	}
	if err != nil {
		return nil, fmt.Errorf("pidfd_open %d: %w", id.PID, err)
	}
	now, err := Read(id.PID) // after pidfd_open, so that a matching start time proves which process fd holds
	if err == nil && (now.ID != id || now.Dead()) {
		err = ErrGone
	}
	if err != nil {
		_ = unix.Close(fd) // nothing was written
		return nil, err
	}
	return &Handle{id: id, fd: fd}, nil
}

// FromFD makes a Handle of a pidfd that was received, and owns fd from then on. It reads from
// fd which process that is, as this PID namespace numbers it. The ID of a process that was
// reaped before has no start time. The ID of a zombie has one.
func FromFD(fd int) (*Handle, error) {
	pid, err := pidOf(fd)
	if err != nil {
		_ = unix.Close(fd) // nothing was written
		return nil, err
	}
	return &Handle{id: identityOf(fd, pid), fd: fd}, nil
}

// identityOf reads the identity behind a pid, and then makes sure that the pid was still the
// descriptor's: after that process is reaped, another may get it.
func identityOf(fd, pid int) ID {
	now, err := Identify(pid)
	if err != nil {
		return ID{PID: pid}
	}
	if still, err := pidOf(fd); err != nil || still != pid {
		return ID{PID: pid}
	}
	return now
}

func pidOf(fd int) (int, error) {
	info, err := os.ReadFile("/proc/self/fdinfo/" + strconv.Itoa(fd))
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(info) {
		if value, ok := bytes.CutPrefix(line, []byte("Pid:")); ok {
			return strconv.Atoi(string(bytes.TrimSpace(value)))
		}
	}
	return 0, errors.New("the file descriptor isn't a pidfd")
}

// ID returns the pid and start time of the process.
func (p *Handle) ID() ID { return p.id }

// Signal sends a signal to the process alone. It fails with [ErrGone], also after Close.
func (p *Handle) Signal(sig unix.Signal) error {
	if !p.acquire() {
		return ErrGone
	}
	defer p.release()
	err := unix.PidfdSendSignal(p.fd, sig, nil, 0)
	if errors.Is(err, unix.ESRCH) {
		return ErrGone
	}
	return err
}

// Exited waits until the process has ended, zombies included, for at most the given
// time, and reports whether it has. After Close it reports false.
func (p *Handle) Exited(within time.Duration) bool {
	if !p.acquire() {
		return false
	}
	defer p.release()
	deadline := time.Now().Add(within)
	for {
		fds := []unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLIN}} //nolint:gosec // a descriptor is small
		left := max(time.Until(deadline), 0)
		n, err := unix.Poll(fds, int(left.Milliseconds()))
		if n > 0 {
			return true
		}
		if !errors.Is(err, unix.EINTR) && !time.Now().Before(deadline) {
			return false
		}
	}
}

// Close closes the pidfd. A second call does nothing.
func (p *Handle) Close() {
	if p.acquire() {
		p.mu.Lock()
		p.closed = true
		p.mu.Unlock()
		p.release()
	}
}

// acquire keeps the descriptor open until release: its number may be another file's after that.
func (p *Handle) acquire() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.users++
	return true
}

func (p *Handle) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.users--
	if p.closed && p.users == 0 {
		_ = unix.Close(p.fd) // nothing was written
	}
}

// Kill sends SIGKILL to the process, if its pid still has the start time in id. It reports whether
// the process was alive.
func Kill(id ID) bool { return Signal(id, unix.SIGKILL) }

// Signal sends a signal to the process, if its pid still has the start time in id. It reports whether
// the signal was sent.
func Signal(id ID, sig unix.Signal) bool {
	p, err := Open(id)
	if err != nil {
		return false
	}
	defer p.Close()
	return p.Signal(sig) == nil
}
