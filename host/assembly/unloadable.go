package assembly

import (
	"context"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// unloadableRetry tries checkpoints that couldn't be loaded again when a pool may run other code.
type unloadableRetry struct {
	registry   *cluster.Node // nil: nothing is tried
	launcher   driver.Launcher
	applied    *appliedConfig
	stop       *stopSignal
	logger     hclog.Logger
	newWorkers chan struct{} // capacity 1; see noteNewWorkers
}

// noteNewWorkers says that a pool may run other code now. It doesn't block.
func (u *unloadableRetry) noteNewWorkers() {
	select {
	case u.newWorkers <- struct{}{}:
	default:
	}
}

// run has workers on trial load the checkpoints that calls couldn't, after the host's start and after
// each noteNewWorkers, until ctx ends. So the warning ends with a rollback, and stays if the code still fails.
func (u *unloadableRetry) run(ctx context.Context, engine *host.Host, started <-chan struct{}) {
	if u.registry == nil {
		return
	}
	ctx, release := u.stop.untilShutdown(ctx)
	defer release()
	for _, needed := range []<-chan struct{}{started, u.registry.Ready()} {
		select {
		case <-needed:
		case <-ctx.Done():
			return
		}
	}
	for {
		u.try(ctx, engine)
		select {
		case <-u.newWorkers:
		case <-ctx.Done():
			return
		}
	}
}

func (u *unloadableRetry) try(ctx context.Context, engine *host.Host) {
	marked := slices.DeleteFunc(u.registry.Memories().Rows(), func(r checkpoint.Row) bool {
		isOwn := r.Owner == "" || r.Owner == u.registry.ID()
		return !isOwn || !r.IsUnloadable()
	})
	for _, p := range u.applied.Load().pools {
		if !slices.ContainsFunc(marked, func(r checkpoint.Row) bool { return r.Pool == p.Name }) {
			continue
		}
		checkpoints := engine.CheckpointTrial(ctx, p.Name)
		checkpoints.ChooseUnloadable(marked, p.Name)
		if _, _, err := tryPool(ctx, u.launcher, p, checkpoints); err != nil && ctx.Err() == nil {
			u.logger.Warn("checkpoints that couldn't be loaded aren't tried again before their next calls", "pool", p.Name, "error", err)
		}
	}
}
