package sockets

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Listener listens on a Unix socket whose file a cleaner of the temporary folder may remove.
type Listener struct {
	addr *net.UnixAddr

	mu       sync.Mutex // held while a socket is bound; guards the fields below
	current  *net.UnixListener
	deadline time.Time
	isClosed bool
}

// NewListener takes over a listener.
func NewListener(l *net.UnixListener) *Listener {
	return &Listener{addr: &net.UnixAddr{Net: "unix", Name: l.Addr().String()}, current: l}
}

// Restore binds the path again if its file is gone. Accepted connections go on, and so does a waiting Accept.
// The caller has made sure that the folder is private.
func (l *Listener) Restore() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := os.Lstat(l.addr.Name); l.isClosed || !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	next, err := net.ListenUnix("unix", l.addr)
	if err != nil {
		return err
	}
	old := l.current
	l.current = next
	old.SetUnlinkOnClose(false) // the path is the new socket's
	return errors.Join(next.SetDeadline(l.deadline), old.Close())
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	for {
		socket := l.socket()
		conn, err := socket.Accept()
		if err == nil || socket == l.socket() {
			return conn, err
		}
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isClosed = true
	return l.current.Close()
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.addr }

// SetDeadline is that of net.UnixListener.
func (l *Listener) SetDeadline(t time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deadline = t
	return l.current.SetDeadline(t)
}

// SetUnlinkOnClose is that of net.UnixListener, for the socket that is bound now.
func (l *Listener) SetUnlinkOnClose(unlink bool) { l.socket().SetUnlinkOnClose(unlink) }

// SyscallConn implements syscall.Conn, for the socket that is bound now.
func (l *Listener) SyscallConn() (syscall.RawConn, error) { return l.socket().SyscallConn() }

func (l *Listener) socket() *net.UnixListener {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current
}
