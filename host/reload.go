package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ReloadOptions are the options of [Host.Reload].
type ReloadOptions struct {
	// Progress is called for each step, by the goroutine that called Reload. It may be nil.
	Progress func(poolstatus.ReloadProgress)
}

// Reload replaces every worker of a pool, or of all pools with an empty name, by a new one,
// which runs the adapter as it is now. It replaces a few at a time. Each new worker starts
// first, then the old one is drained and stopped, so that no call fails. If the new worker
// needs the old one's GPUs, the old one ends first, and calls wait. Reload blocks
// until the last old worker is gone. When a new worker can't start, the reload ends there
// with its error, and the remaining workers go on. A session whose home is replaced gets a
// new one. If its save hook fails, the old worker stays for that session, and Reload ends with conflict
// once it has replaced the other workers.
//
// When ctx ends, no further worker is replaced. A reload waits for an earlier reload. Errors:
// pool_not_found, start_failed and the other errors of a start, draining, and those of ctx.
func (h *Host) Reload(ctx context.Context, pool string, opts ReloadOptions) error {
	pools, err := h.resolver.poolsNamed(pool)
	if err != nil {
		return err
	}
	var first error
	for _, p := range pools {
		if err := h.reloadPool(ctx, p, opts.Progress); err != nil && first == nil {
			first = errdefs.Locate(err, errdefs.Where{Node: h.cfg.Node, Pool: p.Name()})
		}
	}
	return first
}

// reloadPool reloads one pool. If sessions lose calls by that, its last step is told again, with the warning.
func (h *Host) reloadPool(ctx context.Context, p *pool.Pool, tell func(poolstatus.ReloadProgress)) error {
	if tell == nil {
		tell = func(poolstatus.ReloadProgress) {}
	}
	last := poolstatus.ReloadProgress{Pool: p.Name()}
	replacement := h.sessions.Memory.BeginReplacement(p)
	h.sessions.RetryStaying(ctx, p)
	err := p.Reload(ctx, h.life.Stopped(), func(step poolstatus.ReloadProgress) {
		last = step
		tell(step)
	})
	last.Worker, last.Warning = "", replacement.End()
	if last.Warning != "" {
		tell(last)
	}
	if err == nil {
		_, err = p.Staying()
	}
	return err
}
