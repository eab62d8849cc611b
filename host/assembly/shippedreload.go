package assembly

import (
	"context"
	"reflect"
	"slices"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/pack"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// reloadPool replaces the workers of one pool. Shipped code is unpacked as it is now.
func (r *reloader) reloadPool(ctx context.Context, name string, opts host.ReloadOptions) error {
	var moved pool.Change
	var err error
	now := r.applied.Load()
	running, _ := now.pool(name)
	switch code, isShipped := now.shippedCodeOf(r.cfg, name); {
	case isShipped:
		moved, err = r.moveToNewCopy(ctx, name)
	case code.isPack && pack.IsCopy(venv.Of(running.Command.Path)): // The pack's file is gone.
		err = code.check()
	}
	if err != nil {
		r.logger.Error("the pool keeps its code", "pool", name, "error", err)
		if moved.Warning != "" && opts.Progress != nil {
			opts.Progress(poolstatus.ReloadProgress{Pool: name, Warning: moved.Warning})
		}
		return err
	}
	if !moved.Reload {
		return r.engine.Reload(ctx, name, opts)
	}
	for _, p := range r.engine.Status().Pools {
		if p.Name == name && opts.Progress != nil {
			opts.Progress(poolstatus.ReloadProgress{Pool: name, Total: p.Ready, Replaced: p.Ready, Warning: moved.Warning})
		}
	}
	return nil
}

// moveToNewCopy replaces a pool's workers if its shipped code has changed, and returns that change.
func (r *reloader) moveToNewCopy(ctx context.Context, name string) (moved pool.Change, err error) {
	release, err := r.applied.lock(ctx)
	if err != nil {
		return moved, err
	}
	defer release()
	was := r.applied.Load()
	i := slices.Index(namesOf(was.pools), name)
	if _, isShipped := was.shippedCodeOf(r.cfg, name); i < 0 || !isShipped {
		return moved, nil
	}
	next := *was
	next.pools, next.loaded = slices.Clone(was.pools), new(*was.loaded)
	next.loaded.Warnings = nil
	loading, loaded := r.stop.untilShutdown(ctx)
	err = next.giveEnvironment(loading, r.cfg, i)
	loaded()
	if err != nil || reflect.DeepEqual(next.pools[i].Command, was.pools[i].Command) {
		return moved, err
	}
	r.applied.logWarnings(next.loaded.Warnings)
	next.loaded = was.loaded
	done, err := r.engine.Reconfigure(ctx, next.pools)
	if err != nil {
		return moved, err
	}
	if i := slices.IndexFunc(done, func(c pool.Change) bool { return c.Reload }); i >= 0 {
		moved = done[i]
	}
	if failures := r.applyReload(next, done); len(failures) > 0 {
		return moved, failures[0]
	}
	return moved, nil
}

// shippedCodeOf is shippedCode by a pool's name.
func (s *settings) shippedCodeOf(cfg Config, pool string) (_ shipped, isShipped bool) {
	for _, p := range s.loaded.Pools {
		if p.Name == pool {
			return s.shippedCode(cfg, p)
		}
	}
	return shipped{}, false
}

// releaseCopies lets the packs of former pools be pruned, unless one of the settings' pools runs in them.
func (s *settings) releaseCopies(former []pool.Config) {
	for _, was := range former {
		if !slices.ContainsFunc(s.pools, func(p pool.Config) bool { return p.Command.Path == was.Command.Path }) {
			pack.Release(venv.Of(was.Command.Path))
		}
	}
}
