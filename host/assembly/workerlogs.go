package assembly

import (
	"context"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/ledger"
)

// pruneWorkerLogs removes old logs of ended workers until ctx ends.
func pruneWorkerLogs(ctx context.Context, dir string, processes *ledger.Ledger, engine *host.Host) {
	if dir != "" {
		datadir.KeepLogsPruned(ctx, dir, func() (map[string]bool, error) { return livingWorkers(processes, engine) })
	}
}

// livingWorkers asks the ledger, which has forkservers and starting workers too, and the engine, since
// a full disk may have kept a worker out of the ledger.
func livingWorkers(processes *ledger.Ledger, engine *host.Host) (map[string]bool, error) {
	ids := map[string]bool{}
	recorded, err := processes.Records()
	for _, r := range recorded {
		ids[string(r.Worker)] = true
	}
	for _, w := range engine.Workers("") {
		ids[string(w.ID)] = true
	}
	return ids, err
}
