package assembly

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// overrides returns the knobs that are set for all hosts of the cluster. They are unknown
// to a node that hasn't found a majority since it started: it uses its own
// configuration.
func (h *Host) overrides() config.Overrides {
	if h.registry == nil || !h.Quorum() {
		return nil
	}
	return h.registry.PoolOverrides()
}

// onOverrides tells followOverrides that the overrides may have changed. It doesn't
// block.
func (h *Host) onOverrides(map[string]map[string]string) {
	select {
	case h.overridesChanged <- struct{}{}:
	default: // followOverrides hasn't looked since the last change
	}
}

// newEngine makes the engine, with the overrides as far as they are known. If the
// engine refuses them the host starts without them.
func (h *Host) newEngine() (*host.Host, error) {
	over := h.overrides()
	if len(over) == 0 {
		return host.New(h.engineConfig(h.launcher))
	}
	own := h.set
	next, err := own.withOverrides(over)
	if err != nil {
		return nil, err
	}
	h.logNewWarnings(own.loaded, next.loaded)
	h.set.replacePools(next)
	engine, err := host.New(h.engineConfig(h.launcher))
	if err == nil {
		return engine, nil
	}
	h.logger.Warn("the overrides of `snakepit pools set` can't be applied, so this host uses its own configuration", "error", err)
	h.set.replacePools(own)
	return host.New(h.engineConfig(h.launcher))
}

// replacePools takes the pools and their overrides from next.
func (s *settings) replacePools(next settings) {
	s.over, s.loaded, s.pools = next.over, next.loaded, next.pools
}

// withOverrides returns the same configuration with other overrides. Commands and
// settings of workers stay: they change only by a reload.
func (s *settings) withOverrides(over config.Overrides) (settings, error) {
	loaded, err := load(s.src, over)
	if err != nil {
		return *s, err
	}
	next := *s
	next.over, next.loaded, next.pools = over, loaded, slices.Clone(s.pools)
	for i, p := range s.pools {
		j := slices.IndexFunc(loaded.Pools, func(c config.Pool) bool { return c.Name == p.Name })
		if j < 0 {
			continue // it's gone from the file, but the reload couldn't remove it
		}
		next.loaded = next.loaded.WithWorkersOf(s.loaded, p.Name)
		next.pools[i] = withWorkers(loaded.Pools[j], p.Command, p.Settings)
	}
	return next, nil
}

// followOverrides applies the overrides whenever they have changed, until ctx ends.
func (h *Host) followOverrides(ctx context.Context) {
	if h.registry == nil {
		return
	}
	select {
	case <-h.engine.Seated():
	case <-ctx.Done():
		return
	}
	for {
		select {
		case <-h.overridesChanged:
			h.applyOverrides(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// applyOverrides reconfigures each pool whose overrides have changed. A pool that
// refuses them keeps its configuration, and the log names it.
func (h *Host) applyOverrides(ctx context.Context) {
	release, err := h.lockConfig(ctx)
	if err != nil {
		return
	}
	defer release()
	was, over := h.applied.Load(), h.overrides()
	if maps.EqualFunc(was.over, over, maps.Equal[map[string]string, map[string]string]) {
		return
	}
	next, err := was.withOverrides(over)
	if err != nil {
		h.logger.Error("what is set for all hosts can't be applied", "error", err)
		return
	}
	h.applyLogPolicy(next)
	wanted := next.pools
	next.pools = slices.Clone(was.pools)
	for i, p := range wanted {
		if reflect.DeepEqual(p, was.pools[i]) {
			continue
		}
		tried := slices.Clone(next.pools)
		tried[i] = p
		if _, err := h.engine.Reconfigure(ctx, tried); err != nil {
			if ctx.Err() != nil || errors.Is(err, errdefs.ErrUnavailable) {
				return // the host is ending
			}
			h.logger.Warn("the overrides of `snakepit pools set` can't be applied to the pool, which stays as it is", "pool", p.Name, "error", err)
			next.loaded = next.loaded.WithPoolOf(was.loaded, p.Name)
			continue
		}
		next.pools = tried
	}
	h.logNewWarnings(was.loaded, next.loaded)
	if changes := was.loaded.Changes(next.loaded); len(changes) > 0 {
		h.logChanges(changes)
	}
	h.applied.Store(&next)
}

// lockConfig waits until no other goroutine changes the settings in force. The caller
// calls release once it has changed them.
func (h *Host) lockConfig(ctx context.Context) (release func(), err error) {
	select {
	case h.configLock <- struct{}{}:
		return func() { <-h.configLock }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// logNewWarnings logs the warnings of the new configuration, now, that the earlier one didn't have.
func (h *Host) logNewWarnings(was, now *config.Config) {
	isOld := func(w config.Warning) bool { return slices.Contains(was.Warnings, w) }
	h.logWarnings(slices.DeleteFunc(slices.Clone(now.Warnings), isOld))
}
