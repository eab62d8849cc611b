package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// takeResumed is callids.Engine.Resume. The call gets an attempt in the slot that it has already.
func (o *Handover) takeResumed(r callids.Resumed) (begin func(context.Context) (callids.Run, error), err error) {
	if err := o.host.life.Enter(lifetime.WhileDraining); err != nil {
		return nil, err
	}
	o.noteTakenOver(r.Request.CallID)
	c := o.host.newDetached(r.Detached)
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

// resumeWorker takes over what a reattached worker has kept.
func (o *Handover) resumeWorker(kept pool.Kept) {
	o.host.sessions.Memory.Reattached(kept.Worker)
	o.host.callIDs.Resume(kept)
}

// doubt is callids.Engine.Doubt.
func (o *Handover) doubt(kept pool.Kept, call driver.KeptCall) callids.Doubt {
	if d := o.host.sessions.Memory.Doubt(kept, call); d != nil {
		return d
	}
	return nil
}

// noteTakenOver lets calls of an earlier host wait for host tools. A program can offer these only once its pools are
// ready, so ResumeWait counts from then.
func (o *Handover) noteTakenOver(ids ...string) {
	for _, id := range ids {
		o.takenOver.Store(id, nil)
	}
	o.host.life.Go(func() {
		ctx, cancel := o.host.life.UntilStopping(context.Background())
		defer cancel()
		_ = o.host.Ready(ctx) // If a pool can't start, the time counts from its failure.
		sleep.For(ctx, o.host.cfg.ResumeWait)
		for _, id := range ids {
			o.takenOver.Delete(id)
		}
	})
}

// awaitOffer blocks while no node offers the tool, and the call that asks for it may wait. It leaves the call half of
// its time, since a tool may be able to go on without that host tool.
func (o *Handover) awaitOffer(ctx context.Context, inv driver.Invocation) {
	if driver.IsReserved(inv.Tool) || toolhints.IsRelay(inv.Tool) { // No program offers these.
		return
	}
	halfTime, jobsEnd := time.Now().Add(time.Until(inv.Deadline)/2), time.Now().Add(jobOfferWait)
	for {
		_, mayWait := o.takenOver.Load(inv.ID)
		mayWait = mayWait || (jobs.IsRunID(inv.ID) && time.Now().Before(jobsEnd))
		mayWait = mayWait && (inv.Deadline.IsZero() || time.Now().Before(halfTime))
		if !mayWait || o.host.tools.Find(inv.Tool) != nil || len(o.host.catalog.Exposed(inv.Tool)) > 0 || !sleep.For(ctx, offerPoll) {
			return
		}
	}
}

const (
	// offerPoll is the time between two looks for a host tool that a call waits for.
	offerPoll = 10 * time.Millisecond
	// jobOfferWait is how long a stored job waits for a host tool. It may begin before its program has offered that.
	jobOfferWait = 10 * time.Second
)
