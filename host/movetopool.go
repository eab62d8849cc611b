package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MoveSessionToPool gives a session to another pool of its owner, with its state, its memory and its hooks' data. It returns the
// pool that had the session, which this host needn't have any more. The session's earlier calls run first, and later calls follow
// the session, also if they name a pool that had it. It blocks until the deadline of ctx, or without one for call_timeout.
//
// Errors: session_not_found; session_expired; pool_not_found; queue_timeout; conflict if the pool can't load the memory, or the
// session has stored jobs; version_mismatch while a node runs an earlier version; those of a worker's start, of the save hook
// and of a checkpoint. The session then stays in its pool, unless the error has may_have_run.
func (h *Host) MoveSessionToPool(ctx context.Context, id driver.SessionID, to string) (from string, err error) {
	if err := driver.ValidateSessionID(id); err != nil {
		return "", err
	}
	ctx, cancel := h.sessions.WithCallTimeout(ctx)
	defer cancel()
	here := func(ctx context.Context, id driver.SessionID) (err error) {
		from, err = h.moveToPool(ctx, id, to)
		return err
	}
	r := h.routes
	if r == nil {
		err = here(ctx, id)
		return from, h.sessions.At(err, id)
	}
	q := ownerRequest{session: id, here: here, there: func(ctx context.Context, node string, id driver.SessionID) (err error) {
		from, err = r.peers.MoveSessionToPool(ctx, node, id, to)
		if errdefs.ReasonOf(err) == errdefs.Unimplemented {
			return errdefs.New(errdefs.VersionMismatch, "the session stays, since its node runs a version that can't move it to another pool; upgrade all nodes")
		}
		return err
	}}
	if err = h.sessions.AwaitCurrentRegistry(ctx); err == nil {
		err = r.search(ctx, id, new(tries), func() (string, error) { return r.tryAtOwner(ctx, q) }, unlessOwnerChanged)
	}
	return from, h.sessions.At(err, id)
}

// MoveSessionToPool is [Host.MoveSessionToPool] for a session of this node, on behalf of another node.
//
// Further errors: session_moved when this node isn't its owner; fenced when it has no lease.
func (p *Peer) MoveSessionToPool(ctx context.Context, id driver.SessionID, to string) (from string, _ error) {
	err := p.host.sessions.AsOwner(ctx, id, func(ctx context.Context, id driver.SessionID) (err error) {
		from, err = p.host.moveToPool(ctx, id, to)
		return err
	})
	return from, err
}

func (h *Host) moveToPool(ctx context.Context, id driver.SessionID, to string) (from string, err error) {
	record, err := h.cfg.Registry.Session(ctx, id)
	if err != nil || record.Pool == to {
		return record.Pool, err
	}
	p := h.pools.Named(to)
	if p == nil {
		return "", h.resolver.poolNotFound(to)
	}
	if _, err := p.AwaitTools(ctx); err != nil {
		return "", err
	}
	trial := h.trialOf(ctx, p)
	defer trial.offer(ctx)
	if h.sessions.Memory.HasCheckpoint(id) { // The worker starts now, so that the session's calls needn't wait for that.
		if err := trial.start(ctx); err != nil {
			return "", err
		}
	}
	try := func(ctx context.Context) error { return trial.load(ctx, id) }
	return record.Pool, h.sessions.MoveToPool(ctx, sessions.PoolMove{Session: id, To: p, Try: try})
}

// followToPool opens a call in its session's new pool, if the session has moved there since the call found its tool. Otherwise it
// returns refusal.
func (c *Call) followToPool(o opening, refusal error) error {
	reason := errdefs.ReasonOf(refusal)
	if c.req.Session == "" || errdefs.MayHaveRun(refusal) || (reason != errdefs.SessionMoved && reason != errdefs.InvalidArguments) {
		return refusal
	}
	former := c.target.pool
	record, err := c.host.cfg.Registry.Session(o.wait, c.req.Session)
	if err != nil || record.Pool == former.Name() || (c.req.Pool != "" && !record.AnswersTo(c.req.Pool)) {
		return refusal
	}
	present := c.host.pools.Named(record.Pool)
	if present == nil {
		return refusal
	}
	t, err := c.host.resolver.inPool(o.wait, present, c.req.Tool)
	if err != nil {
		return err
	}
	former.Calls().End(c.arrived, c.began, c.host.clock(), driver.SessionMoved(c.req.Session))
	if err := c.setTarget(t); err != nil {
		return err
	}
	return c.openRun(o)
}
