package assembly

import (
	"context"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
)

// pruneWorkerLogs removes old logs of ended workers until ctx ends.
func (h *Host) pruneWorkerLogs(ctx context.Context) {
	if dir := h.dirs.Logs(); dir != "" {
		datadir.KeepLogsPruned(ctx, dir, h.livingWorkers)
	}
}

// livingWorkers asks the ledger, which has forkservers and starting workers too, and the engine, since
// a full disk may have kept a worker out of the ledger.
func (h *Host) livingWorkers() (map[string]bool, error) {
	ids := map[string]bool{}
	recorded, err := h.ledger.Records()
	for _, r := range recorded {
		ids[string(r.Worker)] = true
	}
	for _, w := range h.engine.Workers("") {
		ids[string(w.ID)] = true
	}
	return ids, err
}
