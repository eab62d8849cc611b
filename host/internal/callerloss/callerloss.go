// Package callerloss tells a caller that has cancelled from one whose connection is lost. Both end a
// request's context in the same way, and only the first may cancel a call with an idempotency key.
package callerloss

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type (
	lostKey struct{}
	connKey struct{}
)

// With returns a context whose caller counts as lost when lost says so. With nil it never does.
func With(ctx context.Context, lost func() bool) context.Context {
	return context.WithValue(ctx, lostKey{}, lost)
}

// IsLost reports whether the caller of ctx has left without a cancel. It's asked once the caller has left.
func IsLost(ctx context.Context) bool {
	lost, _ := ctx.Value(lostKey{}).(func() bool)
	return lost != nil && lost()
}

// IsCancel reports whether a caller that leaves for this cause wants its call to stop. A deadline is no
// cancel, because another caller may have more time. Neither is the end of a node on the call's way.
func IsCancel(cause error) bool {
	switch errdefs.ReasonOf(cause) { //nolint:exhaustive // the rest are callers' own causes
	case errdefs.Deadline, errdefs.HostUnreachable, errdefs.Fenced, errdefs.Draining:
		return false
	}
	return true
}

// Conn is a connection that notes which of its requests were open when it broke. An HTTP/2 server
// handles a cancel before it reads on, so a cancel that comes just before the end still counts.
type Conn struct {
	net.Conn

	broken atomic.Bool
	open   sync.Map // the set of *request
}

type request struct {
	err  func() error // of its context
	lost atomic.Bool
}

// Watch returns a context whose caller is lost if c breaks before ctx ends. c may be nil.
func (c *Conn) Watch(ctx context.Context) (watched context.Context, release func()) {
	if c == nil {
		return ctx, func() {}
	}
	r := &request{err: ctx.Err}
	c.open.Store(r, nil)
	if c.broken.Load() {
		r.lost.Store(true)
	}
	return With(ctx, r.lost.Load), func() { c.open.Delete(r) }
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.MarkBroken()
	}
	return n, err
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		c.MarkBroken()
	}
	return n, err
}

// Close implements net.Conn.
func (c *Conn) Close() error {
	c.MarkBroken()
	return c.Conn.Close()
}

// CloseWrite lets an HTTP server end its answer before it closes the connection.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// NetConn returns the wrapped connection, like the method of the same name in crypto/tls.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// MarkBroken notes the loss of the callers of all open requests. A Conn that only gets this needs no net.Conn.
func (c *Conn) MarkBroken() {
	c.broken.Store(true)
	for key := range c.open.Range {
		if r, _ := key.(*request); r.err() == nil {
			r.lost.Store(true)
		}
	}
}

// Listener accepts a [Conn] for each connection.
type Listener struct{ net.Listener }

// Accept implements net.Listener.
func (l Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: c}, nil
}

// WithConn is http.Server.ConnContext for a [Listener].
func WithConn(ctx context.Context, c net.Conn) context.Context {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// ConnOf returns what WithConn has stored, or nil.
func ConnOf(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}
