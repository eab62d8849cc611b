package assembly

import (
	"cmp"
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/storedjobs"
	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// Reload is embed.Host.Reload, which has its description.
func (h *Host) Reload(ctx context.Context, pool string, progress func(poolstatus.ReloadProgress)) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.reloader.reloadWorkers(ctx, pool, host.ReloadOptions{Progress: progress})
}

// DrainWorker is embed.Host.DrainWorker, which has its description.
func (h *Host) DrainWorker(ctx context.Context, id driver.WorkerID) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.engine.DrainWorker(ctx, id)
}

// KillWorker ends a worker at once. Its running calls fail.
func (h *Host) KillWorker(ctx context.Context, id driver.WorkerID) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.engine.KillWorker(ctx, id)
}

// reloader changes the pools of a running host: their workers, their configuration, and which pools there are.
type reloader struct {
	cfg        Config
	applied    *appliedConfig
	overrides  *overrideStore
	launcher   *restoringLauncher
	telemetry  *telemetry.Hub
	unloadable *unloadableRetry
	stop       *stopSignal
	logger     hclog.Logger

	// These are set once the engine is made, before any goroutine uses the reloader.
	engine   *host.Host
	jobs     *storedjobs.Layer
	watchers *watchers

	reloading sync.Mutex // held by reloadConfig
}

func (r *reloader) reloadWorkers(ctx context.Context, pool string, opts host.ReloadOptions) error {
	pools := []string{pool}
	if pool == "" {
		pools = r.engine.Pools()
	}
	var err error
	for _, name := range pools {
		err = cmp.Or(err, r.reloadBesideJobs(ctx, name, opts))
	}
	if err == nil {
		r.unloadable.noteNewWorkers()
	}
	r.reportOutdatedEnvironments(ctx, pool) // also after a failure, whose cause may be a missing package
	return err
}

// reloadBesideJobs reloads a pool. If waiting jobs don't fit its tools afterwards, its last step is told again with that warning.
func (r *reloader) reloadBesideJobs(ctx context.Context, name string, opts host.ReloadOptions) error {
	before, last := r.engine.Tools(name), poolstatus.ReloadProgress{Pool: name}
	tell := func(step poolstatus.ReloadProgress) {
		last = step
		if opts.Progress != nil {
			opts.Progress(step)
		}
	}
	err := r.reloadPool(ctx, name, host.ReloadOptions{Progress: tell})
	last.Worker, last.Warning = "", r.warnOfMisfits(ctx, name, before)
	if last.Warning != "" {
		tell(last)
	}
	return err
}

// warnOfMisfits logs and returns the misfits of a pool that had some tools before a reload.
func (r *reloader) warnOfMisfits(ctx context.Context, pool string, before []driver.OfferedTool) string {
	var after []driver.Tool
	for _, t := range r.engine.Tools(pool) {
		after = append(after, t.Tool)
	}
	text := describeMisfits(ctx, r.jobs, pool, before, after)
	if text != "" {
		r.logger.Error(text)
	}
	return text
}
