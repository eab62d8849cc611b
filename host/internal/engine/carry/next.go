package carry

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// lastWords is the time to send a cancel, and to get the host's own error after a deadline.
const lastWords = 200 * time.Millisecond

// Dial connects to a socket that hosts hand on. The connection waits in its queue until a host serves.
func Dial(ctx context.Context, socket string) (net.Conn, error) {
	for {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
		isQueueFull := errors.Is(err, syscall.EAGAIN)
		if !isQueueFull || !sleep.For(ctx, pollEvery) {
			return conn, err
		}
	}
}

// Tend looks after the calls that the next host has, and that this process isn't reading just now. That
// host cancels a call for which nobody asks, so Tend asks for each stream, whose client may be slow. It
// also cancels the calls whose callers have left.
func (c *Carrier) Tend(ctx context.Context) {
	for _, call := range members(&c.abandoned) {
		c.touch(ctx, call.resumption())
		c.abandoned.Delete(call)
	}
	for _, call := range members(&c.calls) {
		if call.req.Stream && call.isOnlyOurs() {
			c.touch(ctx, calls.AsOnlooker(call.resumption()))
		}
	}
}

func (c *Carrier) touch(ctx context.Context, r driver.Request) {
	if leg, err := c.openNext(ctx, r); err == nil {
		leg.Close()
	}
}

// nextLeg is a leg that a later process runs.
type nextLeg struct {
	wire

	ctx     context.Context //nolint:containedctx // It's the call's.
	unwatch func() bool
	place   driver.Place
}

func (c *Carrier) openNext(ctx context.Context, r driver.Request) (Leg, error) {
	conn, err := Dial(ctx, c.socket)
	if err != nil {
		return nil, gone(ctx)
	}
	l := &nextLeg{wire: newWire(conn), ctx: ctx}
	l.unwatch = context.AfterFunc(ctx, func() { l.giveUp(ctx) })
	r = r.Joined()
	r.InPlace = false
	deadline, _ := ctx.Deadline()
	_ = l.write(frame{Request: &r, Deadline: deadline}) // The read fails too.
	f, err := l.next(ctx)
	if err != nil {
		return nil, err
	}
	if f.Place != nil {
		l.place = *f.Place
	}
	return l, nil
}

func (l *nextLeg) Recv(ctx context.Context) (driver.Message, error) {
	defer context.AfterFunc(ctx, func() { l.giveUp(ctx) })()
	f, err := l.next(ctx)
	return driver.Message{Payload: f.Payload, Last: f.Last, Progress: f.Progress, Owned: true}, err
}

func (l *nextLeg) Send(ctx context.Context, payload []byte) error {
	defer context.AfterFunc(ctx, func() { _ = l.conn.SetWriteDeadline(time.Now()) })()
	if l.write(frame{Payload: payload}) != nil {
		return calls.HasBegun(errdefs.New(errdefs.InvalidArguments, "the call has ended, and takes no more chunks"))
	}
	return nil
}

func (l *nextLeg) CloseSend() error {
	_ = l.write(frame{Last: true}) // Recv tells how the call has ended.
	return nil
}

func (l *nextLeg) Place() driver.Place { return l.place }

func (l *nextLeg) Close() {
	l.unwatch()
	l.hangUp()
}

// next reads a frame, and closes the connection after the last.
func (l *nextLeg) next(ctx context.Context) (frame, error) {
	f, err := l.read()
	switch {
	case err == nil:
		err = f.err()
	case ctx.Err() != nil:
		err = calls.HasBegun(gone(ctx))
	default:
		err = calls.HasBegun(gone(l.ctx)) //nolint:contextcheck // Either context may have ended the call.
	}
	if err != nil || f.Last {
		l.unwatch()
		l.close()
	}
	return f, err
}

// giveUp ends the leg after ctx has ended. The host has the same deadline, and a better error for it.
func (l *nextLeg) giveUp(ctx context.Context) {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		_ = l.conn.SetDeadline(time.Now().Add(lastWords)) // The connection may be closed.
		return
	}
	l.hangUp()
}

func (l *nextLeg) hangUp() {
	if !callerloss.IsLost(l.ctx) {
		_ = l.conn.SetWriteDeadline(time.Now().Add(lastWords)) // The connection may be closed.
		_ = l.write(frame{Cancel: true})                       // Without it, only a named call goes on.
	}
	l.close()
}

// gone explains a connection that has failed.
func gone(ctx context.Context) error {
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "while the process that took over had the call")
	}
	return errdefs.New(errdefs.HostUnreachable, "the process that took over in an upgrade has ended")
}
