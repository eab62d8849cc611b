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

// newEngine makes the engine, with the overrides as far as they are known. If the
// engine refuses them the host starts without them.
func (h *Host) newEngine() (*host.Host, error) {
	over := h.overrides.known()
	if len(over) == 0 {
		return host.New(h.engineConfig(h.launcher))
	}
	own := h.set
	next, err := own.withOverrides(over)
	if err != nil {
		return nil, err
	}
	h.applied.logNewWarnings(own.loaded, next.loaded)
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
func (r *reloader) followOverrides(ctx context.Context) {
	if r.overrides.registry == nil {
		return
	}
	select {
	case <-r.engine.Seated():
	case <-ctx.Done():
		return
	}
	for {
		select {
		case <-r.applied.overridesChanged:
			r.applyOverrides(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// applyOverrides reconfigures each pool whose overrides have changed. A pool that
// refuses them keeps its configuration, and the log names it.
func (r *reloader) applyOverrides(ctx context.Context) {
	release, err := r.applied.lock(ctx)
	if err != nil {
		return
	}
	defer release()
	was, over := r.applied.Load(), r.overrides.known()
	if maps.EqualFunc(was.over, over, maps.Equal[map[string]string, map[string]string]) {
		return
	}
	next, err := was.withOverrides(over)
	if err != nil {
		r.logger.Error("what is set for all hosts can't be applied", "error", err)
		return
	}
	r.applied.applyLogPolicy(next)
	wanted := next.pools
	next.pools = slices.Clone(was.pools)
	for i, p := range wanted {
		if reflect.DeepEqual(p, was.pools[i]) {
			continue
		}
		tried := slices.Clone(next.pools)
		tried[i] = p
		if _, err := r.engine.Reconfigure(ctx, tried); err != nil {
			if ctx.Err() != nil || errors.Is(err, errdefs.ErrUnavailable) {
				return // the host is ending
			}
			r.logger.Warn("the overrides of `snakepit pools set` can't be applied to the pool, which stays as it is", "pool", p.Name, "error", err)
			next.loaded = next.loaded.WithPoolOf(was.loaded, p.Name)
			continue
		}
		next.pools = tried
	}
	r.applied.logNewWarnings(was.loaded, next.loaded)
	if changes := was.loaded.Changes(next.loaded); len(changes) > 0 {
		r.applied.logChanges(changes)
	}
	r.applied.Store(&next)
}
