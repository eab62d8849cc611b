package host

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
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
	case <-h.life.Stopped():
		return driver.Draining()
	case <-ctx.Done():
		return errdefs.Ended(ctx, "before the host ran")
	}
	added, removed := h.poolsToChange(pools)
	if err := h.pools.Start(ctx, added); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	h.sessions.HandOverOf(ctx, removed)
	h.pools.Swap(added, removed)
	h.toolPublisher.Wake()
	for _, p := range added {
		h.tools.NoteSameNames(p)
		// An earlier pool of that name may have left sessions. If they can't be read, each is restored by its next call.
		_ = h.sessions.OwnRecorded(ctx, p.Name())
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
		Node: h.cfg.Node, Log: h.log, Tell: h.cfg.Events, LeaseLost: h.sessions.LeaseLost, Go: h.life.Go, ToolsChanged: func() { h.toolsChanged(c.Name) },
		HandOver: h.sessions.EmptyHome, TrySaves: h.sessions.TrySaves, Evacuate: h.sessions.Memory.Evacuate, Resume: h.handover.resumeWorker, ToolServer: tools.forWorker,
	})
	return tools.pool
}

// stopPool lets the calls of a pool that has ceased to serve finish, and stops its workers.
func (h *Host) stopPool(ctx context.Context, p *pool.Pool) error {
	h.sessions.EmptyPool(ctx, p)
	h.log.Info("pool removed", "pool", p.Name())
	return h.pools.Stop(p)
}
