package shim

import (
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// handle is a descriptor with a count of its users. It's closed when the last user drops it.
// When its worker is reaped it may still wait to be sent to the host, and until then its
// number must not be used for another file.
type handle struct {
	fd    int
	users atomic.Int32
}

// newHandle makes a handle with one user.
func newHandle(fd int) *handle {
	h := &handle{fd: fd}
	h.users.Store(1)
	return h
}

func (h *handle) keep() { h.users.Add(1) }

func (h *handle) drop() {
	if h.users.Add(-1) == 0 {
		_ = unix.Close(h.fd) // nothing was written
	}
}
