package rpc

import (
	"context"
	"io"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/peer"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
)

// drainingListener can stop accepting without losing a client. When a gRPC server
// stops, it closes a connection that it has just accepted, and the client finds no
// host. A client that arrives after drain stays in the system's queue, for another
// process that listens on the same socket.
type drainingListener struct {
	net.Listener

	clients   *clientLimit
	tickets   *tickets
	draining  chan struct{} // closed by drain: Accept takes no more connections
	drained   chan struct{} // closed when Accept has seen that
	closed    chan struct{} // closed by Close
	closeOnce sync.Once
	drainOnce sync.Once

	mu      sync.Mutex                // guards pending and count
	pending map[*pendingConn]struct{} // connections that the server hasn't read or written yet
	count   uint64                    // counts the accepted connections
	served  chan struct{}             // capacity 1: pending got smaller
}

func newDrainingListener(l net.Listener, clients *clientLimit, tickets *tickets) *drainingListener {
	return &drainingListener{
		Listener: l, clients: clients, tickets: tickets, draining: make(chan struct{}), drained: make(chan struct{}), closed: make(chan struct{}),
		pending: map[*pendingConn]struct{}{}, served: make(chan struct{}, 1),
	}
}

// Accept implements net.Listener.
func (l *drainingListener) Accept() (net.Conn, error) {
	for {
		select {
		case <-l.draining:
			l.drainOnce.Do(func() { close(l.drained) })
			<-l.closed
			return nil, net.ErrClosed
		default:
		}
		conn, err := l.Listener.Accept()
		if err == nil {
			if client := l.clients.admit(conn); client != nil {
				return l.track(client), nil
			}
			continue
		}
		select {
		case <-l.draining: // the deadline has passed
		default:
			l.clients.reportRefusal(err)
			return nil, err
		}
	}
}

// Close implements net.Listener.
func (l *drainingListener) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// drain makes Accept take no more connections. It returns once the server has begun to
// serve every connection that was accepted before, or when ctx ends. Call it once,
// while a server serves.
func (l *drainingListener) drain(ctx context.Context) {
	d, ok := l.Listener.(interface{ SetDeadline(t time.Time) error })
	if !ok {
		return // its Accept can't be interrupted
	}
	close(l.draining)
	_ = d.SetDeadline(time.Unix(1, 0)) // wakes Accept; fails only on a closed listener
	select {
	case <-l.drained:
	case <-l.closed:
	case <-ctx.Done():
	}
	for l.anyPending() {
		select {
		case <-l.served:
		case <-ctx.Done():
			return
		}
	}
}

func (l *drainingListener) track(conn *clientConn) net.Conn {
	watched := &callerloss.Conn{Conn: conn}
	c := &pendingConn{Conn: watched, l: l}
	l.mu.Lock()
	l.pending[c] = struct{}{}
	l.count++
	c.from = clientAddr{conn.RemoteAddr(), "connection " + strconv.FormatUint(l.count, 10), conn, watched, new(clientIdentity)}
	l.mu.Unlock()
	return c
}

func (l *drainingListener) anyPending() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.pending) > 0
}

func (l *drainingListener) markServed(c *pendingConn) {
	l.mu.Lock()
	delete(l.pending, c)
	l.mu.Unlock()
	select {
	case l.served <- struct{}{}:
	default:
	}
}

// pendingConn is a connection that is pending until its first read, write or close.
type pendingConn struct {
	net.Conn

	l    *drainingListener
	from clientAddr
	once sync.Once

	begun    bool        // it has been read; only the reading goroutine uses it
	isDirect atomic.Bool // it belongs to a stream of Mux or Batch, and not to gRPC any more
}

// clientAddr is a client's address with a name for the connection: all clients of a
// Unix socket have the same address.
type clientAddr struct {
	net.Addr

	name   string
	client *clientConn
	loss   *callerloss.Conn
	who    *clientIdentity
}

// connectionOf is the name of the connection that a request came over; empty: unknown.
func connectionOf(ctx context.Context) string {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return ""
	}
	from, _ := p.Addr.(clientAddr)
	return from.name
}

// NetConn returns the wrapped connection, like the method of the same name in crypto/tls.
func (c *pendingConn) NetConn() net.Conn { return c.Conn }

// RemoteAddr implements net.Conn.
func (c *pendingConn) RemoteAddr() net.Addr { return c.from }

// prefaceSize is the length of what a client of HTTP/2 sends first.
const prefaceSize = 24

// Read implements net.Conn. If the connection begins with a ticket, Read hands it to the ticket's
// stream and tells gRPC that the connection has ended.
func (c *pendingConn) Read(p []byte) (int, error) {
	c.once.Do(func() { c.l.markServed(c) })
	if c.begun {
		return c.Conn.Read(p)
	}
	c.begun = true
	n, err := io.ReadFull(c.Conn, p[:min(len(p), prefaceSize)])
	if ticket := mux.TicketOf(p[:n]); ticket != nil {
		c.isDirect.Store(c.l.tickets.redeem(ticket, c.from.client))
		return 0, io.EOF
	}
	return n, err
}

func (c *pendingConn) Write(p []byte) (int, error) {
	c.once.Do(func() { c.l.markServed(c) })
	return c.Conn.Write(p)
}

func (c *pendingConn) Close() error {
	c.once.Do(func() { c.l.markServed(c) })
	if c.isDirect.Load() {
		return nil
	}
	return c.Conn.Close()
}
