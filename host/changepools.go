package host

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ChangePools adds those of the given pools that the host lacks, and removes the host's pools that
// aren't given. It leaves the others to [Host.Reconfigure]. New pools get their workers first, and ctx
// bounds that. If one can't start, nothing changes. Then calls see all changes at once.
//
// The calls of a removed pool may finish for ShutdownTimeout. The rest are cancelled once the idle sessions
// are saved. ChangePools blocks until the pool's workers are gone. Its sessions move to nodes that have the
// pool. The remaining sessions keep their state until they expire or the pool is back, and their calls fail
// with pool_not_found.
//
// Errors: invalid_config, start_failed and the other errors of a start, draining, and those of ctx.
func (h *Host) ChangePools(ctx context.Context, pools []pool.Config) error {
	pools, release, err := h.beginReconfiguring(ctx, pools)
	if err != nil {
		return err
	}
	defer release()
	select {
	case <-h.pools.Begun():
	case <-h.stopped:
		return driver.Draining()
	case <-ctx.Done():
		return errdefs.Ended(ctx, "before the host ran")
	}
	added, removed := h.poolsToChange(pools)
	if err := h.pools.Start(ctx, added); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	h.handOverSessionsOf(ctx, removed)
	h.pools.Swap(added, removed)
	h.toolPublisher.Wake()
	for _, p := range added {
		h.tools.noteSameNames(p)
		h.restoreSessionsOf(ctx, p)
		h.log.Info("pool added", "pool", p.Name())
	}
	var stopping errgroup.Group
	for _, p := range removed {
		stopping.Go(func() error { return h.stopPool(ctx, p) })
	}
	return stopping.Wait()
}

func (h *Host) poolsToChange(wanted []pool.Config) (added, removed []*pool.Pool) {
	removed = slices.Clone(h.pools.Serving())
	for _, c := range wanted {
		removed = slices.DeleteFunc(removed, func(p *pool.Pool) bool { return p.Name() == c.Name })
		if h.pools.Named(c.Name) == nil {
			added = append(added, h.newPool(c))
		}
	}
	return added, removed
}

func (h *Host) newPool(c pool.Config) *pool.Pool {
	tools := &poolTools{host: h, asks: map[driver.WorkerID]int{}}
	tools.pool = pool.New(c, pool.Env{
		Node: h.cfg.Node, Log: h.log, Tell: h.cfg.Events, LeaseLost: h.sessions.LeaseLost, Go: h.work.Go, ToolsChanged: func() { h.toolsChanged(c.Name) },
		HandOver: h.handOverHome, Evacuate: h.memory.Evacuate, Resume: h.resumeWorker, ToolServer: tools,
	})
	return tools.pool
}

// handOverSessionsOf moves the sessions of pools to other nodes, as far as those have the pools.
func (h *Host) handOverSessionsOf(ctx context.Context, pools []*pool.Pool) {
	if h.routes == nil || len(pools) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, h.cfg.ShutdownTimeout)
	defer cancel()
	owned, _ := h.sessionsToHandOver(ctx, map[driver.SessionID]bool{}) // without a majority no session can move
	leaving := map[string][]driver.SessionID{}
	for _, p := range pools {
		leaving[p.Name()] = owned[p.Name()]
	}
	if _, left, err := h.handOverPools(ctx, leaving); left > 0 {
		h.log.Warn("sessions of a removed pool stay on this node until they expire", "sessions", left, "error", err)
	}
}

// restoreSessionsOf gives a new pool the sessions that an earlier pool of its name has left.
func (h *Host) restoreSessionsOf(ctx context.Context, p *pool.Pool) {
	records, _ := h.cfg.Registry.Sessions(ctx) // if they can't be read, each session is restored by its next call
	for _, r := range records {
		if r.Pool == p.Name() && !h.sessions.OwnsElsewhere(r.Owner) {
			h.sessions.Own(r)
		}
	}
}

// stopPool lets the calls of a pool that has ceased to serve finish, and stops its workers.
func (h *Host) stopPool(ctx context.Context, p *pool.Pool) error {
	isIdle := poolset.AwaitIdle(ctx, p, h.cfg.ShutdownTimeout)
	h.runStopHooks(ctx, p.Workers(), h.cfg.ShutdownTimeout)
	if !isIdle {
		h.cutCalls(ctx, p)
	}
	h.evacuate(ctx, p.Workers())
	h.log.Info("pool removed", "pool", p.Name())
	return h.pools.Stop(p)
}

// cutCalls cancels the calls of a removed pool, since a session gets no checkpoint while its call runs. A tool
// that doesn't stop takes its worker with it, so the other sessions of that worker are saved first.
func (h *Host) cutCalls(ctx context.Context, p *pool.Pool) {
	p.CloseWith(func() *errdefs.Error { return poolRemoved(p) })
	saving, cancel := h.withSealTime(ctx)
	defer cancel()
	h.memory.EvacuateNeighbours(saving, h.membersOf(p.Workers()))
	if busy := p.Status().Busy; busy > 0 {
		h.log.Warn("calls are cut short", "pool", p.Name(), "busy_workers", busy, "after", h.cfg.ShutdownTimeout)
	}
	h.pools.CutCalls(p)
	poolset.AwaitIdle(ctx, p, p.Config().CancelGrace)
}

// poolRemoved is the error of a call that cutCalls has refused or cancelled.
func poolRemoved(p *pool.Pool) *errdefs.Error {
	e := errdefs.New(errdefs.Draining, "pool %s was removed, and the call didn't end within shutdown_timeout", p.Name())
	e.Hint = "call a host that has the pool, or this one when the pool is back"
	return e
}
