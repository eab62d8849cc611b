package carry

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Call is one call as its caller sees it, whichever hosts run it.
type Call struct {
	carrier *Carrier
	engine  Engine
	ctx     context.Context //nolint:containedctx // It bounds each leg, also one that begins in Recv.
	req     driver.Request
	began   time.Time
	// isVisitor says that an earlier process or another node has the caller, and follows it to the next host itself.
	isVisitor bool

	leg    atomic.Pointer[Leg] // nil: none has begun yet
	queued atomic.Int64        // the time.Duration from began to that leg
	closed atomic.Bool
	chunks atomic.Uint64 // how many the caller has got

	// Only Open and Recv use these.
	resumer      calls.Resumer
	isAtNextHost bool   // the present leg is another process's
	run          uint64 // the run that has given the chunks; zero: not known
	err          error  // what Recv returns after the end
}

// Open is host.Open for a call that goes on under later hosts.
func (c *Carrier) Open(ctx context.Context, engine Engine, r driver.Request) (*Call, error) {
	return c.open(With(ctx, nil), &Call{engine: engine, req: resumable(r, engine), isVisitor: isVisitor(ctx)})
}

// Receive is Open for another node's call, which is only counted and held back.
func (c *Carrier) Receive(ctx context.Context, engine Engine, r driver.Request) (*Call, error) {
	return c.open(ctx, &Call{engine: engine, req: r, isVisitor: true})
}

func (c *Carrier) open(ctx context.Context, call *Call) (*Call, error) {
	if err := c.awaitTurn(ctx, call.req); err != nil {
		return nil, err
	}
	call.carrier, call.ctx, call.began = c, ctx, time.Now()
	call.resumer.Sent = call.began
	c.calls.Store(call, nil)
	if err := call.goOn(ctx, call.openLeg()); err != nil {
		call.end(err)
		return nil, err
	}
	return call, nil
}

// resumable lets a call outlive its host, if it can. An id that the caller has chosen needn't be unique,
// so such a call stays as it is.
func resumable(r driver.Request, engine Engine) driver.Request {
	switch {
	case r.Input || engine.ResumeWait() == 0:
	case calls.OpOf(&r) != calls.Run:
		r.Resumable = true
	case r.CallID == "":
		r.Resumable, r.CallID = true, idPrefix+engine.NewCallID()
	}
	return r
}

// ID is empty if the call's host has made the id.
func (c *Call) ID() string { return c.req.CallID }

// Tool is the name that the caller has given.
func (c *Call) Tool() string { return c.req.Tool }

// Leg returns the present leg. A call that sends chunks never has another.
func (c *Call) Leg() Leg { return *c.leg.Load() }

// Recv is host.Call.Recv. It gives each chunk once.
func (c *Call) Recv(ctx context.Context) (driver.Message, error) {
	for c.err == nil {
		m, err := c.Leg().Recv(ctx)
		if err == nil {
			c.note(m)
			return m, nil
		}
		if !c.req.Input {
			err = c.goOn(ctx, err)
		}
		if err != nil {
			c.end(err)
		}
	}
	return driver.Message{}, c.err
}

// Close is host.Call.Close.
func (c *Call) Close() {
	c.closed.Store(true)
	c.Leg().Close()
	c.abandon()
}

func (c *Call) note(m driver.Message) {
	switch {
	case m.Last:
		c.learnFrom(m)
		c.end(io.EOF)
	case m.Progress == nil && c.chunks.Add(1) == 1:
		c.run = c.Leg().Place().Run
	}
}

func (c *Call) end(err error) {
	c.err = err
	if c.ctx.Err() != nil {
		c.abandon()
	}
	c.carrier.calls.Delete(c)
}

// abandon notes that the caller has left. Its cancel reaches no worker while the call is between two hosts.
func (c *Call) abandon() {
	_, wasRunning := c.carrier.calls.LoadAndDelete(c)
	if wasRunning && c.carrier.HasLeft() && c.isOnlyOurs() {
		c.carrier.abandoned.Store(c, nil)
	}
}

// isOnlyOurs reports whether the call outlives its host, and no caller but this one can ask for it.
func (c *Call) isOnlyOurs() bool {
	return !c.isVisitor && c.req.Resumable && calls.OpOf(&c.req) == calls.Run
}
