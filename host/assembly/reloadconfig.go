package assembly

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/adapters/exec"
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
	if !h.reloading.TryLock() {
		return config.Reload{}, errdefs.New(errdefs.Conflict, "the configuration is being reloaded already")
	}
	defer h.reloading.Unlock()
	release, err := h.lockConfig(ctx)
	if err != nil {
		return config.Reload{}, err
	}
	defer release()
	loading, loaded := h.untilShutdown(ctx)
	next, err := loadWithEnvironments(loading, h.cfg, h.overrides(), h.applied.Load().deployed)
	loaded()
	if err != nil && h.stopping() {
		return config.Reload{}, errdefs.New(errdefs.Draining, "this host was told to stop")
	}
	err = next.nameMissingPack(h.cfg, err)
	if err == nil {
		err = next.checkOpenFiles(maxOpenFiles())
	}
	if err != nil {
		h.logger.Error("the configuration is wrong, and nothing of it was applied", "error", err)
		return config.Reload{}, err
	}
	h.logWarnings(next.loaded.Warnings)
	out := config.Reload{Changes: h.changes(next), Warnings: next.loaded.Warnings}
	h.applyLogPolicy(next)
	toolsBefore := map[string][]driver.OfferedTool{}
	for _, pool := range h.poolNames() {
		toolsBefore[pool] = h.engine.Tools(pool)
	}
	done, err := h.engine.Reconfigure(ctx, next.pools)
	if err != nil {
		return config.Reload{}, err
	}
	for _, c := range done {
		addWarning(&out, c.Warning)
	}
	next.pools = h.reloadPools(ctx, next, &out)
	for _, pool := range slices.Sorted(maps.Keys(toolsBefore)) {
		addWarning(&out, h.warnOfMisfits(ctx, pool, toolsBefore[pool]))
	}
	out.Failures = append(out.Failures, h.applyReload(next, done)...)
	h.logChanges(out.Changes)
	h.telemetry.Emit(events.Event{Kind: events.ConfigReloaded, Detail: fmt.Sprintf("changed knobs: %d", len(out.Changes))})
	return out, nil
}

func addWarning(to *config.Reload, text string) {
	if text != "" {
		to.Warnings = append(slices.Clip(to.Warnings), config.Warning{Origin: config.Origin{Kind: config.FromDefault}, Text: text})
	}
}

// changes returns the knobs that differ from the settings in force. Knobs that need a
// restart are compared with the settings that the host was started with.
func (h *Host) changes(next settings) []config.Change {
	byRestart := func(c config.Change) bool { return c.Effect == config.ByRestart }
	held := slices.DeleteFunc(h.applied.Load().loaded.Changes(next.loaded), byRestart)
	waiting := slices.DeleteFunc(h.set.loaded.Changes(next.loaded), func(c config.Change) bool { return !byRestart(c) || c.Knob == poolsKnob })
	return slices.Concat(held, h.movedInterpreters(next, held), waiting)
}

// movedInterpreters returns a change for each pool that gets another environment, unless a change
// among listed replaces that pool's workers already. No knob shows the new environment if only a
// file of requirements or a local package has changed.
func (h *Host) movedInterpreters(next settings, listed []config.Change) (all []config.Change) {
	kept := h.keptPools(next)
	for i, was := range h.applied.Load().pools {
		before, after := was.Command.Path, kept[i].Command.Path
		replaced := slices.ContainsFunc(listed, func(c config.Change) bool {
			return c.Effect == config.ByWorkers && cmp.Or(c.Pool, was.Name) == was.Name
		})
		if before == after || replaced || strings.HasPrefix(was.Command.Adapter, exec.Prefix) {
			continue
		}
		all = append(all, config.Change{Pool: was.Name, Knob: "python", Old: before, New: after, Effect: config.ByWorkers})
	}
	return all
}

// keptPools returns the pools that the host has, each with its new configuration if there
// is one.
func (h *Host) keptPools(next settings) []pool.Config {
	var pools []pool.Config
	for _, now := range h.applied.Load().pools {
		i := slices.IndexFunc(next.pools, func(p pool.Config) bool { return p.Name == now.Name })
		if i >= 0 {
			now = next.pools[i]
		}
		pools = append(pools, now)
	}
	return pools
}

// applyReload makes next the settings in force, and returns the errors of pools whose
// workers couldn't be replaced. Such a pool keeps its workers, and the command that
// starts them.
func (h *Host) applyReload(next settings, done []pool.Change) []*errdefs.Error {
	was := h.applied.Load()
	defer next.releaseCopies(slices.Concat(was.pools, next.pools))
	var failures []*errdefs.Error
	for _, d := range done {
		if d.Err == nil {
			continue
		}
		next.loaded = next.loaded.WithWorkersOf(was.loaded, d.Pool)
		next.keepWorkersOf(was, d.Pool)
		failures = append(failures, errdefs.Of(d.Err).At(errdefs.Where{Pool: d.Pool}))
		h.logger.Error("the pool keeps its workers", "pool", d.Pool, "error", d.Err)
	}
	if level := next.host.LogLevel; level != was.host.LogLevel {
		h.logger.SetLevel(hclog.LevelFromString(level))
		h.launcher.LogLevelChanged()
	}
	h.applied.Store(&next)
	if slices.ContainsFunc(done, func(c pool.Change) bool { return c.Reload }) {
		h.noteNewWorkers()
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

func (h *Host) logChanges(changes []config.Change) {
	if len(changes) == 0 {
		h.logger.Info("the configuration was read again, and nothing has changed")
	}
	for _, c := range changes {
		args := []any{"knob", c.Knob, "pool", cmp.Or(c.Pool, "-"), "old", c.Old, "new", c.New}
		if c.Effect == config.ByRestart {
			h.logger.Warn("the configuration has changed, but this needs a restart of the host", args...)
			continue
		}
		h.logger.Info("the configuration has changed", args...)
	}
}
