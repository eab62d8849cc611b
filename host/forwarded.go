package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/tracing"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// OpenForwarded runs a call that another node forwards to this one, as Open does. ctx
// carries the call's deadline, and ends the call when it ends. The call runs here or is
// refused, and is never forwarded again: so when two nodes take each other for a session's
// owner, calls wait instead of going round.
//
// Errors: session_moved when this node isn't the session's owner (where the sender knows a
// higher epoch, only after half a second); fenced when it has no lease; and those of Open.
// The call hasn't run then.
func (h *Host) OpenForwarded(ctx context.Context, f driver.Forwarded) (*Call, error) {
	if h.carrier == nil || len(f.Callers) > 0 { // A call that another call waits for is never held back.
		return h.startForwarded(ctx, f)
	}
	return h.standInFor(h.carrier.Receive(ctx, forwardedEngine{carriedEngine{h}, f}, f.Request))
}

func (h *Host) startForwarded(ctx context.Context, f driver.Forwarded) (*Call, error) {
	ctx = h.findCallers(WithCallers(WithAncestors(ctx, f.Ancestors), f.Callers))
	ctx, c := h.newCall(ctx, f.Request)
	c.isForwarded = true
	c.startSpan(ctx)
	return c.opened(h.openForwarded(ctx, c, f))
}

func (h *Host) openForwarded(ctx context.Context, c *Call, f driver.Forwarded) error {
	if err := f.Validate(); err != nil {
		return err
	}
	c.id, c.digest = f.ID, f.Digest
	if err := h.sessions.Admits(ctx, f.Session, f.Epoch); err != nil {
		return err
	}
	if err := h.callIDs.AwaitArrivals(ctx, &c.req); err != nil {
		return err
	}
	return h.openHere(firstOpening(ctx), c)
}

// Place says where the call runs, for the answer to the node that has forwarded it.
func (c *Call) Place() driver.Place {
	if c.carried != nil {
		return c.carried.Leg().Place()
	}
	a := c.attempt.Load()
	if a.place != nil {
		return *a.place
	}
	p := driver.Place{Node: c.host.cfg.Node, Worker: c.Worker(), Home: a.atHome, Run: c.runNumber}
	if a.turn != nil {
		p.Epoch = a.turn.CurrentEpoch()
	}
	return p
}

// ServePeerTool runs an exposed host tool for a worker of another node. ctx ends with the
// call there, and carries its ancestors ([WithAncestors], [WithCallers]); inv.Deadline shortens it. The
// tool may run while the host drains, because the calling worker holds a slot meanwhile.
//
// Errors: tool_not_found; queue_full; draining; those of the tool.
func (h *Host) ServePeerTool(ctx context.Context, inv driver.Invocation) ([]byte, error) {
	result, err := h.servePeer(ctx, inv)
	if err != nil {
		return nil, errdefs.Locate(err, errdefs.Where{Node: h.cfg.Node, Session: string(inv.Session), Tool: names.Cut(inv.Tool), Call: inv.ID})
	}
	return result, nil
}

// servePeer runs the tool for ServePeerTool.
func (h *Host) servePeer(ctx context.Context, inv driver.Invocation) ([]byte, error) {
	if err := h.life.Enter(lifetime.WhileDraining); err != nil {
		return nil, err
	}
	defer h.life.Exit()
	ctx, cancel := h.life.UntilStopping(ctx)
	defer cancel()
	ctx, done := until(ctx, inv.Deadline)
	defer done()
	if pool.LineageOf(ctx) == nil {
		ctx = pool.WithLineage(ctx, pool.SessionLineage(inv.Session))
	}
	ctx = tracing.Extract(h.findCallers(ctx), inv.Metadata)
	return h.tools.ServePeer(ctx, inv.Tool, inv.Payload)
}

// until returns ctx with a deadline, unless that is zero.
func until(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	if deadline.IsZero() {
		return ctx, func() {}
	}
	return context.WithDeadline(ctx, deadline)
}

// markFenced turns the error of a forwarded call into fenced when its worker was killed
// because this node doesn't own the session any more. The node that forwarded the call then
// looks for the new owner.
func (c *Call) markFenced(ctx context.Context, err error) error {
	r := c.host.routes
	if r == nil || !c.isForwarded || c.req.Session == "" || errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
		return err
	}
	owner, _, unknown := r.owners.Owner(ctx, c.req.Session)
	if unknown == nil && r.owners.OfSession(ctx, c.req.Session, owner) == sessions.OwnedHere {
		return err
	}
	e := errdefs.Wrap(errdefs.Fenced, err, "the session isn't this node's any more")
	e.MayHaveRun = errdefs.MayHaveRun(err)
	e.Where = errdefs.Of(err).Where
	return e
}
