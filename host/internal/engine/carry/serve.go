package carry

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Opener is host.Open.
type Opener func(ctx context.Context, r driver.Request) (Leg, error)

type visitorKey struct{}

func isVisitor(ctx context.Context) bool { return ctx.Value(visitorKey{}) != nil }

// Serve runs the legs of earlier processes until the listener is closed, and returns after the last leg.
// It believes what they say of a caller, so only the host's user may reach the listener.
func (c *Carrier) Serve(ctx context.Context, l net.Listener, open Opener) {
	var legs sync.WaitGroup
	defer legs.Wait()
	ctx = context.WithValue(With(ctx, c), visitorKey{}, struct{}{})
	for {
		conn, err := l.Accept()
		if err == nil {
			legs.Go(func() { serveLeg(ctx, newWire(conn), open) })
		} else if errors.Is(err, net.ErrClosed) || !sleep.For(ctx, shortCall) {
			return
		}
	}
}

// visit is a leg that an earlier process has asked for.
type visit struct {
	wire

	cancelled atomic.Bool
}

func serveLeg(ctx context.Context, w wire, open Opener) {
	defer w.close()
	defer context.AfterFunc(ctx, func() { _ = w.conn.SetDeadline(time.Now().Add(lastWords)) })()
	first, err := w.read()
	if err != nil || first.Request == nil {
		return
	}
	if !first.Deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, first.Deadline)
		defer cancel()
	}
	(&visit{wire: w}).run(ctx, *first.Request, open)
}

func (v *visit) run(ctx context.Context, r driver.Request, open Opener) {
	var reading sync.WaitGroup
	defer reading.Wait()
	defer v.close()
	ctx, cancel := context.WithCancel(callerloss.With(ctx, func() bool { return !v.cancelled.Load() }))
	defer cancel()
	var opened atomic.Pointer[Leg]
	reading.Go(func() {
		defer cancel()
		v.readCaller(ctx, &opened)
	})
	leg, err := open(ctx, r)
	if err != nil {
		v.writeError(err)
		return
	}
	defer leg.Close()
	opened.Store(&leg)
	if err := v.answer(ctx, leg); err != nil {
		v.writeError(err)
	}
}

// answer sends all that a leg gives. After a failed write it waits for readCaller, which may yet find a cancel.
func (v *visit) answer(ctx context.Context, leg Leg) error {
	send := func(f frame) error {
		err := v.write(f)
		if err != nil {
			sleep.For(ctx, lastWords)
		}
		return err
	}
	place := leg.Place()
	if err := send(frame{Place: &place}); err != nil {
		return err
	}
	return calls.ReadEach(ctx, leg, func(m driver.Message) error {
		return send(frame{Payload: m.Payload, Last: m.Last, Progress: m.Progress})
	})
}

// readCaller passes the caller's chunks on, and returns when the caller has left.
func (v *visit) readCaller(ctx context.Context, opened *atomic.Pointer[Leg]) {
	for {
		f, err := v.read()
		leg := opened.Load()
		if err != nil || f.Cancel || leg == nil {
			v.cancelled.Store(f.Cancel)
			return
		}
		if f.Last {
			_ = (*leg).CloseSend() // Recv tells how the call has ended.
			continue
		}
		if err := (*leg).Send(ctx, f.Payload); errdefs.ReasonOf(err) == errdefs.PayloadTooLarge {
			v.writeError(err) // The tool mustn't go on without this chunk.
			return
		}
	}
}
