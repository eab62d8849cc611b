package embed

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// ReloadProgress is how far a pool's reload has come.
type ReloadProgress struct {
	Pool     string
	Total    int    // workers to replace
	Replaced int    // how many of them have a replacement in service
	Worker   string // the latest that was replaced; empty: none yet
	// Warning names the sessions that have lost calls with their workers, or the stored jobs that no longer fit. Only a pool's last step has one.
	Warning string
}

// Reload replaces every worker of a pool by a new one, which runs the adapter's current
// code; of all pools if name is empty. It replaces a few at a time, and no call fails
// by it. It blocks until the last old worker has ended. progress, which may be nil, is
// called after each step. If a new worker can't start, Reload returns that error and
// the remaining old workers serve on. When ctx ends no further worker is replaced.
// A pool keeps its environment; the log has an error if its requirements have changed. A pool of a pack or
// of Config.FS gets the code and the packages that are there now; if they are new, progress is called only at the end.
func (h *Host) Reload(ctx context.Context, name string, progress func(ReloadProgress)) error {
	return h.assembled.Reload(ctx, name, func(p poolstatus.ReloadProgress) {
		if progress != nil {
			progress(ReloadProgress{Pool: p.Pool, Total: p.Total, Replaced: p.Replaced, Worker: string(p.Worker), Warning: p.Warning})
		}
	})
}

// DrainWorker replaces a worker: it grants it no new calls once another worker is
// ready, and blocks until its calls and its process have ended. When ctx ends, the rest
// happens in the background.
func (h *Host) DrainWorker(ctx context.Context, id string) error {
	return h.assembled.DrainWorker(ctx, driver.WorkerID(id))
}

// KillWorker ends a worker at once. Its running calls fail.
func (h *Host) KillWorker(ctx context.Context, id string) error {
	return h.assembled.KillWorker(ctx, driver.WorkerID(id))
}
