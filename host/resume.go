package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/internal/calls"
)

// takeResumed is callids.Engine.Resume. The call gets an attempt in the slot that it has already.
func (h *Host) takeResumed(r callids.Resumed) (begin func(context.Context) (callids.Run, error), err error) {
	if err := h.life.Enter(lifetime.WhileDraining); err != nil {
		return nil, err
	}
	h.noteTakenOver(r.Request.CallID)
	c := h.newDetached(r.Detached)
	c.target = target{pool: r.Grant.Pool(), tool: toolNamed(r.Grant.Worker(), c.req.Tool)}
	a := &attempt{call: c, grant: r.Grant, atHome: true, resumable: c.enterResumable(), onRelease: r.Released, sparedUntil: r.SparedUntil}
	return func(ctx context.Context) (callids.Run, error) { return c, a.beginResumed(ctx, r.Reopen) }, nil
}

// beginResumed connects the attempt with its run. If that fails it kills the worker, since nothing
// else could stop the call.
func (a *attempt) beginResumed(ctx context.Context, reopen func(context.Context) (driver.Run, error)) error {
	c, h := a.call, a.call.host
	c.countArrival()
	a.countStart()
	c.attempt.Store(a)
	run, err := reopen(context.WithoutCancel(ctx))
	if err != nil {
		a.grant.Pool().KillFor(a.grant.Member(), "a call of the last host can't go on there")
		a.release()
		c.end(err)
		return c.locate(calls.HasBegun(err))
	}
	a.run, a.onWorker = run, run
	h.life.Go(func() { a.watch(ctx) })
	return nil
}

// awaitSpared lets a cancelled call of an earlier host end by itself, so that a crash costs no worker.
func (a *attempt) awaitSpared() {
	if !a.sparedUntil.IsZero() {
		a.awaitStop(time.Until(a.sparedUntil))
	}
}

// toolNamed describes a worker's tool, or gives just its name if the worker doesn't list it.
func toolNamed(w driver.Worker, name string) *driver.Tool {
	for _, t := range w.Description().Tools {
		if t.Name == name {
			return &t
		}
	}
	return &driver.Tool{Name: name}
}
