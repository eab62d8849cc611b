package host

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MoveSessionToPool gives a session to another pool of its owner, with its state, its memory and its hooks' data. It returns the
// pool that had the session, which this host needn't have any more. The session's earlier calls run first, and later calls that name
// no pool follow the session. It blocks until the deadline of ctx, or without one for call_timeout.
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
	trial := &memoryTrial{host: h, pool: p, session: id, loads: h.sessions.Memory.NewSingleTrial(h)}
	defer trial.stop(ctx)
	if h.sessions.Memory.HasCheckpoint(id) { // The worker starts now, so that the session's calls needn't wait for that.
		if err := trial.start(ctx); err != nil {
			return "", err
		}
	}
	return record.Pool, h.sessions.MoveToPool(ctx, sessions.PoolMove{Session: id, To: p, Try: trial.load})
}

// memoryTrial has a worker with a pool's code, outside that pool, load one session's checkpoint.
type memoryTrial struct {
	host    *Host
	pool    *pool.Pool
	session driver.SessionID
	loads   *durability.Trial
	worker  driver.Worker // nil: none was started
}

// start does nothing if the worker runs. The worker does without a GPU if the pool's workers have them all.
func (t *memoryTrial) start(ctx context.Context) (err error) {
	if t.worker != nil {
		return nil
	}
	conf, launcher := t.pool.Config(), t.host.cfg.Launcher
	spec := driver.Spec{Pool: conf.Name, Command: conf.Command, Settings: conf.Settings, Timeout: conf.StartTimeout}
	w, err := launcher.Launch(ctx, adaptercode.TrialSpec(spec), t.loads)
	if _, lacksGPU := errors.AsType[adaptercode.ShortageError](err); lacksGPU {
		w, err = launcher.Launch(ctx, adaptercode.TrialSpec(adaptercode.WithoutDevices(spec)), t.loads)
	}
	if err != nil {
		return errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since no worker with the code of pool %s has started to try its memory", conf.Name)
	}
	t.worker = w
	return nil
}

func (t *memoryTrial) load(ctx context.Context) error {
	if !t.host.sessions.Memory.HasCheckpoint(t.session) {
		return nil
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	isOfCode, err := t.loads.Load(ctx, t.worker, t.session)
	switch {
	case err == nil:
		return nil
	case !isOfCode || ctx.Err() != nil:
		return errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since its memory couldn't be tried")
	}
	e := errdefs.New(errdefs.Conflict, "the session stays, since pool %s can't load its memory: %s", t.pool.Name(), errdefs.MessageOf(err))
	e.Hint = "give that pool the missing classes, or convert the memory in on_memory_migrate (`snakepit manual sessions`)"
	return e
}

func (t *memoryTrial) stop(ctx context.Context) {
	if t.worker == nil {
		return
	}
	if err := t.worker.Stop(context.WithoutCancel(ctx)); err != nil {
		t.host.log.Warn("a trial worker couldn't be stopped", "pool", t.pool.Name(), "error", err)
	}
}

// followToPool opens a call in its session's new pool, if the session has moved there since the call found its tool. Otherwise it
// returns refusal.
func (c *Call) followToPool(o opening, refusal error) error {
	reason := errdefs.ReasonOf(refusal)
	if c.req.Pool != "" || errdefs.MayHaveRun(refusal) || (reason != errdefs.SessionMoved && reason != errdefs.InvalidArguments) {
		return refusal
	}
	former, present := c.target.pool, c.host.resolver.recorded(o.wait, c.req.Session)
	if present == nil || present.Name() == former.Name() {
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
