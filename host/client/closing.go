package client

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Done returns a channel that is closed when the client is closed, and when the host
// has finally refused a tool that this client offers. A lost connection doesn't close
// it: the tools are offered again when the host is back. A program that only offers
// tools can wait for it in main.
//
// A host may refuse a tool that is offered again, for example because the host's own program has taken its name. The
// client gives the tool up if that lasts for 2 minutes.
func (c *Client) Done() <-chan struct{} { return c.done }

// Err returns nil until Done is closed, and then the reason. That's [ErrClosed]
// after Close, and otherwise the host's refusal.
func (c *Client) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// finish closes Done. Only the first reason counts.
func (c *Client) finish(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = why
		close(c.done)
	}
}

// ErrClosed is wrapped by the errors that Close causes, so errors.Is finds it in them. The
// reason of these errors is draining.
var ErrClosed = errors.New("this client is closed")

// errClosed is the error of what a closed client can't do.
func errClosed(what string) *errdefs.Error {
	e := errdefs.Wrap(errdefs.Draining, ErrClosed, "%s", what)
	e.Hint = "client.Dial makes another one"
	return e
}

// closableConn tells a request that Close has ended from one that its caller cancelled.
type closableConn struct {
	connection

	closed <-chan struct{} // closed when Close is called
}

// Invoke implements grpc.ClientConnInterface.
func (c closableConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if c.isClosed() {
		return errClosed("the request was refused")
	}
	return c.explain(ctx, c.connection.Invoke(ctx, method, args, reply, opts...))
}

// NewStream implements grpc.ClientConnInterface.
func (c closableConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if c.isClosed() {
		return nil, errClosed("the request was refused")
	}
	s, err := c.connection.NewStream(ctx, desc, method, opts...)
	if err != nil {
		return nil, c.explain(ctx, err)
	}
	return &closableStream{ClientStream: s, conn: c, ctx: ctx}, nil
}

func (c closableConn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

// explain replaces the error of a request that Close has cut off, or whose certificate a node has refused. Errors
// that the host sent stay.
func (c closableConn) explain(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	cutOff := c.isClosed() && ctx.Err() == nil && isLocal(errdefs.Of(err))
	if !cutOff {
		return explainRefusal(err)
	}
	e := errClosed("the request was cut off")
	e.MayHaveRun = errdefs.MayHaveRun(err)
	return e
}

// closableStream is a stream of a closableConn.
type closableStream struct {
	grpc.ClientStream

	conn closableConn
	ctx  context.Context //nolint:containedctx // its caller's: the stream's own is over when it ends
}

// RecvMsg implements grpc.ClientStream.
func (s *closableStream) RecvMsg(m any) error {
	return s.conn.explain(s.ctx, s.ClientStream.RecvMsg(m))
}

// SendMsg implements grpc.ClientStream.
func (s *closableStream) SendMsg(m any) error {
	return s.conn.explain(s.ctx, s.ClientStream.SendMsg(m))
}
