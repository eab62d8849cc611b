package memorystore

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxPending bounds the connections that haven't shown a ticket yet. Others wait to be accepted.
	maxPending = 128
	// ticketWait is how long a connection may take to show its ticket.
	ticketWait = 10 * time.Second
	// acceptPause follows a failed accept, as when the process has no file descriptor left.
	acceptPause = 50 * time.Millisecond
	// maxSocketPath is the longest path of a socket that every system takes.
	maxSocketPath = 103
)

// socket is where workers connect. It listens from the first ticket on.
type socket struct {
	path      string
	listening chan struct{} // closed when listener is set

	mu       sync.Mutex // held while the socket is bound or closed; guards all below
	listener net.Listener
	isClosed bool
}

func newSocket(path string, given net.Listener) *socket {
	s := &socket{path: path, listening: make(chan struct{}), listener: given}
	if given != nil {
		close(s.listening)
	}
	return s
}

// listen binds the socket, unless that is bound and still has its file.
func (s *socket) listen() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isClosed {
		return errdefs.New(errdefs.Draining, "this host has stopped keeping the memory of sessions")
	}
	if err := s.bind(); err != nil {
		e := errdefs.Wrap(errdefs.Internal, err, "the socket for the memory of sessions")
		if len(s.path) > maxSocketPath {
			e.Hint = "its path is too long for a socket: set XDG_RUNTIME_DIR to a folder with a shorter one"
		}
		return e
	}
	return nil
}

func (s *socket) bind() error {
	if own, isBound := s.listener.(*sockets.Listener); isBound {
		return own.Restore()
	}
	if s.listener != nil {
		return nil
	}
	listener, err := bind(s.path)
	if err != nil {
		return err
	}
	s.listener = sockets.NewListener(listener)
	close(s.listening)
	return nil
}

// bind replaces the socket that a killed host may have left. No live host has it: this one has the
// folder's lock, and in an upgrade the old process closes its socket before it hands over.
func bind(path string) (*net.UnixListener, error) {
	if err := ignoreMissing(os.Remove(path)); err != nil {
		return nil, err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	return listener, nil
}

// serve passes each connection to its ticket, until ctx ends. It then removes the socket.
func (s *socket) serve(ctx context.Context, ts *tickets) {
	var serving sync.WaitGroup
	defer serving.Wait()
	defer s.close()
	select {
	case <-s.listening:
		serving.Go(func() { s.accept(ctx, ts) })
		<-ctx.Done()
	case <-ctx.Done():
	}
}

func (s *socket) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isClosed = true
	if s.listener != nil {
		_ = s.listener.Close() // it's closed either way
	}
}

func (s *socket) accept(ctx context.Context, ts *tickets) {
	var connections sync.WaitGroup
	defer connections.Wait()
	pending := make(slots, maxPending)
	for ctx.Err() == nil && pending.take(ctx) == nil {
		conn, err := s.listener.Accept()
		if err != nil {
			pending.release()
			sleep.For(ctx, acceptPause)
			continue
		}
		connections.Go(func() {
			serve := readTicket(ctx, conn, ts)
			pending.release()
			if serve == nil {
				_ = conn.Close() // nothing was written
				return
			}
			serve(ctx, conn)
		})
	}
}

// readTicket returns what serves a connection; nil: it has no valid ticket.
func readTicket(ctx context.Context, conn net.Conn, ts *tickets) serveFunc {
	defer closeWith(ctx, conn)()
	secret := make([]byte, secretSize)
	_ = conn.SetReadDeadline(time.Now().Add(ticketWait)) // it fails only for a closed connection, as the read then does
	if _, err := io.ReadFull(conn, secret); err != nil {
		return nil
	}
	return ts.redeem(secret)
}

// closeWith closes a connection when ctx ends, until stop is called.
func closeWith(ctx context.Context, conn net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = conn.Close() }) // the pending read or write reports it
}
