package assembly

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// noteNewWorkers says that a pool may run other code now. It doesn't block.
func (h *Host) noteNewWorkers() {
	select {
	case h.memory.newWorkers <- struct{}{}:
	default:
	}
}

// retryUnloadable has workers on trial load the checkpoints that calls couldn't, after the host's start and after
// each noteNewWorkers, until ctx ends. So the warning ends with a rollback, and stays if the code still fails.
func (h *Host) retryUnloadable(ctx context.Context) {
	if h.registry == nil {
		return
	}
	ctx, release := h.untilShutdown(ctx)
	defer release()
	for _, needed := range []<-chan struct{}{h.complete, h.registry.Ready()} {
		select {
		case <-needed:
		case <-ctx.Done():
			return
		}
	}
	for {
		h.tryUnloadable(ctx)
		select {
		case <-h.memory.newWorkers:
		case <-ctx.Done():
			return
		}
	}
}

func (h *Host) tryUnloadable(ctx context.Context) {
	marked := slices.DeleteFunc(h.registry.Memories().Rows(), func(r checkpoint.Row) bool {
		isOwn := r.Owner == "" || r.Owner == h.registry.ID()
		return !isOwn || !r.IsUnloadable()
	})
	for _, p := range h.applied.Load().pools {
		if !slices.ContainsFunc(marked, func(r checkpoint.Row) bool { return r.Pool == p.Name }) {
			continue
		}
		checkpoints := h.engine.CheckpointTrial(ctx, p.Name)
		checkpoints.ChooseUnloadable(marked, p.Name)
		if _, _, err := h.tryPool(ctx, p, checkpoints); err != nil && ctx.Err() == nil {
			h.logger.Warn("checkpoints that couldn't be loaded aren't tried again before their next calls", "pool", p.Name, "error", err)
		}
	}
}
