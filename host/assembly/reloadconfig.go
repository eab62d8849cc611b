package assembly

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ReloadConfig is embed.Host.ReloadConfig, which has its description.
func (h *Host) ReloadConfig(ctx context.Context) (config.Reload, error) {
	if err := h.refuseEnded(); err != nil {
		return config.Reload{}, err
	}
	return h.reloader.reloadConfig(ctx)
}

// reloadConfig reads the configuration again, and applies what needs no restart.
func (r *reloader) reloadConfig(ctx context.Context) (config.Reload, error) {
	if !r.reloading.TryLock() {
		return config.Reload{}, errdefs.New(errdefs.Conflict, "the configuration is being reloaded already")
	}
	defer r.reloading.Unlock()
	release, err := r.applied.lock(ctx)
	if err != nil {
		return config.Reload{}, err
	}
	defer release()
	loading, loaded := r.stop.untilShutdown(ctx)
	next, err := loadWithEnvironments(loading, r.cfg, r.overrides.known(), r.applied.Load().deployed)
	loaded()
	if err != nil && r.stop.hasBegun() {
		return config.Reload{}, errdefs.New(errdefs.Draining, "this host was told to stop")
	}
	err = next.nameMissingPack(r.cfg, err)
	if err == nil {
		err = next.checkOpenFiles(maxOpenFiles())
	}
	if err != nil {
		r.logger.Error("the configuration is wrong, and nothing of it was applied", "error", err)
		return config.Reload{}, err
	}
	r.applied.logWarnings(next.loaded.Warnings)
	out := config.Reload{Changes: r.applied.changes(next), Warnings: next.loaded.Warnings}
	r.applied.applyLogPolicy(next)
	toolsBefore := map[string][]driver.OfferedTool{}
	for _, pool := range r.engine.Pools() {
		toolsBefore[pool] = r.engine.Tools(pool)
	}
	done, err := r.engine.Reconfigure(ctx, next.pools)
	if err != nil {
		return config.Reload{}, err
	}
	for _, c := range done {
		addWarning(&out, c.Warning)
	}
	next.pools = r.reloadPools(ctx, next, &out)
	for _, pool := range slices.Sorted(maps.Keys(toolsBefore)) {
		addWarning(&out, r.warnOfMisfits(ctx, pool, toolsBefore[pool]))
	}
	out.Failures = append(out.Failures, r.applyReload(next, done)...)
	r.applied.logChanges(out.Changes)
	r.telemetry.Emit(events.Event{Kind: events.ConfigReloaded, Detail: fmt.Sprintf("changed knobs: %d", len(out.Changes))})
	return out, nil
}

func addWarning(to *config.Reload, text string) {
	if text != "" {
		to.Warnings = append(slices.Clip(to.Warnings), config.Warning{Origin: config.Origin{Kind: config.FromDefault}, Text: text})
	}
}

// applyReload makes next the settings in force, and returns the errors of pools whose
// workers couldn't be replaced. Such a pool keeps its workers, and the command that
// starts them.
func (r *reloader) applyReload(next settings, done []pool.Change) []*errdefs.Error {
	was := r.applied.Load()
	defer next.releaseCopies(slices.Concat(was.pools, next.pools))
	var failures []*errdefs.Error
	for _, d := range done {
		if d.Err == nil {
			continue
		}
		next.loaded = next.loaded.WithWorkersOf(was.loaded, d.Pool)
		next.keepWorkersOf(was, d.Pool)
		failures = append(failures, errdefs.Of(d.Err).At(errdefs.Where{Pool: d.Pool}))
		r.logger.Error("the pool keeps its workers", "pool", d.Pool, "error", d.Err)
	}
	if level := next.host.LogLevel; level != was.host.LogLevel {
		r.logger.SetLevel(hclog.LevelFromString(level))
		r.launcher.LogLevelChanged()
	}
	r.applied.Store(&next)
	if slices.ContainsFunc(done, func(c pool.Change) bool { return c.Reload }) {
		r.unloadable.noteNewWorkers()
	}
	return failures
}

// keepWorkersOf takes the command and settings of a pool's workers from was.
func (s *settings) keepWorkersOf(was *settings, name string) {
	named := func(p pool.Config) bool { return p.Name == name }
	i, j := slices.IndexFunc(s.pools, named), slices.IndexFunc(was.pools, named)
	if i >= 0 && j >= 0 {
		s.pools[i] = s.pools[i].WithWorkersOf(was.pools[j])
	}
}
