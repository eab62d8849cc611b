package host

import (
	"context"
	"errors"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// placeJob is placeInTurn within the jobs' share. A job gets here with its id claimed, and with its session's turn, so neither
// wait takes a slot.
func (c *Call) placeJob(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (*attempt, error) {
	free, err := c.host.stored.TakeSlot(ctx, c.target.pool.Name(), c.id, c.req.Session != "")
	if err != nil {
		c.count(errdefs.New(errdefs.Cancelled, "the job goes back to its queue")) // No caller has seen a failure.
		turn.Pass()
		return nil, err
	}
	t.MarkStored()
	a, err := c.placeInTurn(ctx, turn, t)
	if err != nil {
		free()
		return nil, err
	}
	a.onRelease = free
	return a, nil
}

// placeInTurn is place on a worker whose sandbox isn't outdated. It passes the turn on after an error.
func (c *Call) placeInTurn(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (_ *attempt, err error) {
	for sandboxes := 1; ; sandboxes++ {
		if turn, err = sessions.LeaveOldHome(ctx, turn, t); err != nil {
			return nil, err
		}
		a, err := c.place(ctx, turn, t)
		if errors.Is(err, sandbox.ErrReplaced) && sandboxes < maxOldSandboxes {
			continue
		}
		if err != nil {
			turn.Pass()
		}
		return a, turn.Explain(err)
	}
}

// place checks out a worker and starts the call on it. A call that never reached its
// worker, because that was dead already, is offered to another one.
func (c *Call) place(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (*attempt, error) {
	defer turn.EndSearch()
	follower := c.host.sessions.Follow(turn, t)
	for {
		if err := turn.BeginSearch(ctx, t); err != nil {
			return nil, err
		}
		g, err := c.checkout(ctx, turn, t)
		if err != nil {
			if turn.FollowsHome(err) {
				t.GoFirst()
				continue
			}
			return nil, follower.ExplainStay(turn, err)
		}
		if !follower.MayRunIn(ctx, g) {
			continue
		}
		a, err := c.offer(ctx, turn, g)
		if err == nil || sessions.IsKeptByHook(turn) {
			return a, err
		}
		turn.LeaveWorker()
		g.Release()
		t.GoFirst()
		if errors.Is(err, sessions.ErrHomeChanged) {
			c.tries.offers-- // the call never reached the worker, so the offer doesn't count
			continue
		}
		if !calls.NeverReached(err) || !c.pause(ctx, g.Member().ID(), err, c.tries.offers == 1) {
			return nil, err
		}
	}
}

// checkout waits for a worker, under a span of its own.
func (c *Call) checkout(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (*pool.Grant, error) {
	span := c.span.Child("queue")
	g, err := c.target.pool.Checkout(ctx, turn.Placement(), t)
	if span != nil {
		span.Finish(errdefs.Where{}, err)
	}
	return g, err
}

// offer starts the call on a worker, unless the breaker has opened while the call waited, or the worker's sandbox has got old.
func (c *Call) offer(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (*attempt, error) {
	if err := c.target.pool.RefusesCall(c.probe.Load()); err != nil {
		return nil, err
	}
	if err := g.CheckSandboxBefore(ctx); err != nil {
		return nil, err
	}
	c.tries.offers++
	return c.startOn(ctx, turn, g)
}

// startOn prepares the worker for the call's session, and starts the call.
func (c *Call) startOn(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (*attempt, error) {
	atHome, err := c.host.sessions.Begin(ctx, turn, g, sessions.Call{ID: c.id, Tool: c.req.Tool})
	if err != nil {
		return nil, err
	}
	inv := c.invocation(g, turn, atHome)
	if c.span == nil { // A traced call asks for the state, so that its trace shows the read.
		inv.State = c.host.sessions.CarriedState(ctx, inv.Session, inv.Epoch)
	}
	run, span, err := c.startRun(ctx, g.Worker(), inv)
	if err != nil {
		return nil, sessions.NotStarted(ctx, g, err)
	}
	g.Started(run)
	turn.MarkReached(atHome)
	a := &attempt{call: c, run: run, onWorker: run, grant: g, turn: turn, atHome: atHome, span: span}
	a.countStart()
	return a, nil
}

func (c *Call) invocation(g *pool.Grant, turn *sessions.Turn, atHome bool) driver.Invocation {
	r := c.req
	inv := driver.Invocation{
		ID: c.id, Tool: r.Tool, Payload: r.Payload, Session: r.Session, Deadline: c.ctx.deadline, Stream: r.Stream, Input: r.Input,
		Metadata: r.Metadata, Tables: r.Tables, Declared: r.Declared, MorePayload: r.MorePayload, Revocable: g.Revocable(), InPlace: r.InPlace,
		Identity: r.Identity, Form: r.Form,
	}
	if r.Tool == cells.Tool {
		inv.Metadata = c.cellMetadata(g.Pool().Config(), r)
	}
	if c.target.tool.Stream && jobs.IsRunID(c.id) {
		showChunks(&inv, g.Worker().Description())
	}
	if turn != nil {
		inv.Epoch, inv.Local = turn.Terms()
		inv.Away = !atHome
	}
	inv.Keep = c.keep(g)
	if inv.Keep == driver.KeepNamed {
		inv.Digest, inv.Run = c.digest, c.runNumber
	}
	if inv.Keep != 0 {
		g.MayOutliveHost()
	}
	return inv
}

// keep says why a run outlives this host.
func (c *Call) keep(g *pool.Grant) driver.Keep {
	switch {
	case !c.req.Resumable || !g.Worker().Keeps():
		return 0
	case c.req.Named:
		return driver.KeepNamed
	}
	return driver.KeepResumable
}

// showChunks lets the attempt of a stored job be followed, if its worker can send the chunks and still make their list.
func showChunks(inv *driver.Invocation, worker driver.Description) {
	if slices.Contains(worker.Capabilities, driver.GathersStreams) {
		inv.Metadata = withEntry(inv.Metadata, driver.GatherKey, "")
		_, inv.Stream = inv.Metadata[driver.GatherKey]
	}
}

// startRun hands the call to a worker. The span is nil unless the call is sampled.
func (c *Call) startRun(ctx context.Context, worker driver.Worker, inv driver.Invocation) (driver.Run, *tracing.Span, error) {
	span := c.span.Child("run")
	if span != nil {
		inv.Metadata = span.InjectForWorker(inv.Metadata)
	}
	run, err := worker.Start(ctx, inv)
	return run, span, err
}
