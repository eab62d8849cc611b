package host

import (
	"bytes"
	"context"
	"errors"
	"hash/fnv"
	"maps"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/results"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// openByID is openHere for a call whose caller has given it an id.
func (h *Host) openByID(wait, ctx context.Context, c *Call, accepted bool) error {
	if c.req.Tool != driver.Result {
		h.horizon.note(c.id)
		if !c.req.Named {
			return h.openRun(wait, ctx, c, accepted)
		}
	}
	if err := h.gate.enter(accepted); err != nil {
		return err
	}
	resumable := c.enterResumable()
	reader, place, err := h.readByID(wait, ctx, c)
	if err != nil {
		h.leaveResumable(resumable)
		h.gate.leave()
		return err
	}
	a := &attempt{call: c, run: reader, place: &place, atHome: place.Home, resumable: resumable}
	c.retryStart, c.target.tool = nil, &driver.Tool{Name: c.req.Tool}
	c.attempt.Store(a)
	h.work.Go(func() {
		ctx, cancel := untilEnd(ctx, c.deadline, reader)
		defer cancel()
		a.watch(ctx)
	})
	return nil
}

// untilEnd is the context of a reader. One that ends with its call gets the time for the call's own
// error beyond the deadline.
func untilEnd(ctx context.Context, deadline time.Time, reader *results.Reader) (context.Context, func()) {
	if !reader.EndsWithCall {
		return ctx, func() {}
	}
	longer, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(toolTimeoutMargin))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return longer, func() { stop(); cancel() }
}

// readByID joins the call with c's id, or runs it first.
func (h *Host) readByID(wait, ctx context.Context, c *Call) (*results.Reader, driver.Place, error) {
	e, err := h.findCall(wait, c.req)
	switch {
	case err != nil:
		return nil, driver.Place{}, err
	case e != nil:
		return c.join(e)
	case c.req.Tool == driver.Result:
		return nil, driver.Place{}, h.callNotFound(wait, c.req)
	}
	return h.runNamed(wait, ctx, c)
}

// join reads another caller's call, if that is the one that c means.
func (c *Call) join(e *results.Entry) (*results.Reader, driver.Place, error) {
	r, asks := c.req, c.req.Tool == driver.Result
	if !asks && (e.Tool != r.Tool || e.Session != r.Session || e.Digest != 0 && e.Digest != digest(r)) {
		err := errdefs.New(errdefs.Conflict, "a call with another tool, pool, session or arguments has this id")
		err.Hint = "give each call its own id"
		return nil, driver.Place{}, err
	}
	if e.Stream && !r.Stream {
		err := errdefs.New(errdefs.Conflict, "the call with this id is a stream")
		err.Hint = "read it as one, as with --stream"
		return nil, driver.Place{}, err
	}
	c.req.Tool = e.Tool
	return e.Read(r.Skip, !asks || !r.Named), driver.Place{Node: c.host.cfg.Node, Home: true}, nil
}

func digest(r driver.Request) uint64 {
	sum := fnv.New64a()
	for _, part := range append([][]byte{[]byte(r.Pool), r.Payload}, r.MorePayload...) {
		_, _ = sum.Write(part) // it never fails
	}
	return sum.Sum64()
}

// runNamed starts the run of a named call. That has c's deadline, and goes on while any caller
// waits for it.
func (h *Host) runNamed(wait, ctx context.Context, c *Call) (*results.Reader, driver.Place, error) {
	if err := h.results.HasRoom(); err != nil {
		return nil, driver.Place{}, err
	}
	r := c.req.Joined()
	r.Payload, r.Metadata, r.Awaited, r.InPlace, r.Resumable = bytes.Clone(r.Payload), maps.Clone(r.Metadata), false, false, true
	ctx, run, cancel := h.newDetached(ctx, r, c.deadline)
	run.hasDefaultDeadline = c.hasDefaultDeadline
	e, added := h.results.Add(results.Call{
		ID: c.id, Tool: r.Tool, Session: r.Session, Stream: r.Stream, Named: true, Digest: digest(r), TTL: h.cfg.ResultTTL, Cancel: cancel,
	})
	if !added {
		cancel(nil)
		return c.join(e)
	}
	reader := e.Read(0, true)
	reader.EndsWithCall = true
	if _, err := run.opened(h.openRun(wait, ctx, run, true)); err != nil {
		e.Forget()
		e.End(nil, err)
		reader.Cancel(err)
		return nil, driver.Place{}, err
	}
	place := run.Place()
	h.work.Go(func() {
		defer run.Close()
		h.record(ctx, e, run.Recv)
	})
	return reader, place, nil
}

// newDetached makes a call that only cancel and its deadline end. It stays on this node.
func (h *Host) newDetached(ctx context.Context, r driver.Request, deadline time.Time) (context.Context, *Call, func(error)) {
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	c := &Call{host: h, id: r.CallID, req: r, arrived: h.clock(), deadline: deadline, cancel: cancel, isForwarded: true}
	return ctx, c, func(cause error) {
		if errdefs.ReasonOf(cause) != errdefs.Deadline { // another caller may have more time
			cancel()
		}
	}
}

// record puts what a run gives into its entry. A call that has never run frees its id.
func (h *Host) record(ctx context.Context, e *results.Entry, recv func(context.Context) (driver.Message, error)) {
	putting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	h.work.Go(func() { h.endWhenStopping(putting, cancel) })
	for {
		m, err := recv(ctx)
		if err == nil && !m.Last {
			if err = e.Put(putting, m); err == nil {
				continue
			}
		}
		if !errdefs.MayHaveRun(err) && (errors.Is(err, errdefs.ErrUnavailable) || errors.Is(err, errdefs.ErrExhausted) || errors.Is(err, errdefs.ErrFenced)) {
			e.Forget()
		}
		e.End(m.Payload, err)
		return
	}
}
