//go:build unix

package cli

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// newHangups begins to take SIGHUP. Under nohup the signal stays ignored, unless a host is to read its
// configuration again.
func newHangups(stop chan<- os.Signal) *hangups {
	h := &hangups{signals: make(chan os.Signal, 1), stop: stop, terminal: openTerminal("/dev/tty")}
	if signal.Ignored(syscall.SIGHUP) {
		h.stop = nil // offer sends nothing to a nil channel
		h.terminal.close()
		h.terminal = nil
		return h
	}
	signal.Notify(h.signals, syscall.SIGHUP)
	return h
}

// notify makes c receive each SIGHUP that doesn't come from the closing of the terminal.
func (h *hangups) notify(c chan<- os.Signal) {
	h.mu.Lock()
	h.reread = c
	h.mu.Unlock()
	signal.Notify(h.signals, syscall.SIGHUP)
}

// closeTime is how long after the end of its terminal a program may get the SIGHUP for it, which the
// shell passes on. If the program still runs after that time, a SIGHUP comes from elsewhere.
const closeTime = 10 * time.Second

// terminal is the program's controlling terminal. Its methods may be called on nil.
type terminal struct {
	file     *os.File
	watching sync.WaitGroup

	mu     sync.Mutex // guards goneAt
	goneAt time.Time
}

func openTerminal(path string) *terminal {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOCTTY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil // a service has none
	}
	t := &terminal{file: f}
	t.watching.Go(t.watch)
	return t
}

// watch notes when the terminal is closed. It reads nothing, since the input may be another
// program's.
func (t *terminal) watch() {
	raw, err := t.file.SyscallConn()
	if err != nil {
		return
	}
	gone := false
	_ = raw.Read(func(fd uintptr) bool { // it fails when close is called, or where terminals can't be waited for
		gone = hasHungUp(int(fd))
		return gone
	})
	if gone {
		t.mu.Lock()
		t.goneAt = time.Now()
		t.mu.Unlock()
	}
}

func hasHungUp(fd int) bool {
	polled := []unix.PollFd{{Fd: int32(fd)}} //nolint:gosec // descriptors are small
	n, err := unix.Poll(polled, 0)
	return err == nil && n > 0 && polled[0].Revents&unix.POLLHUP != 0
}

// closed reports whether the terminal has just been closed.
func (t *terminal) closed() bool {
	if t == nil {
		return false
	}
	raw, err := t.file.SyscallConn()
	if err != nil {
		return false
	}
	gone := false
	if err := raw.Control(func(fd uintptr) { gone = hasHungUp(int(fd)) }); err != nil || !gone {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.goneAt.IsZero() || time.Since(t.goneAt) < closeTime
}

func (t *terminal) close() {
	if t != nil {
		_ = t.file.Close() // it was only looked at
		t.watching.Wait()
	}
}
