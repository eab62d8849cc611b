package assembly

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/watch"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Reload is embed.Host.Reload, which has its description.
func (h *Host) Reload(ctx context.Context, pool string, progress func(poolstatus.ReloadProgress)) error {
	if err := h.refuseEnded(); err != nil {
		return err
	}
	return h.reloadWorkers(ctx, pool, host.ReloadOptions{Progress: progress})
}

func (h *Host) reloadWorkers(ctx context.Context, pool string, opts host.ReloadOptions) error {
	pools := []string{pool}
	if pool == "" {
		pools = h.poolNames()
	}
	var err error
	for _, name := range pools {
		err = cmp.Or(err, h.reloadBesideJobs(ctx, name, opts))
	}
	if err == nil {
		h.noteNewWorkers()
	}
	h.reportOutdatedEnvironments(ctx, pool) // also after a failure, whose cause may be a missing package
	return err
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

// watched is a pool whose adapter's files are watched.
type watched struct {
	pool    string
	watcher *watch.Watcher
}

// openWatchers watches the files of all adapters if Config.Watch is set.
func (h *Host) openWatchers() error {
	for _, p := range h.set.pools {
		if !h.cfg.Watch {
			_ = os.RemoveAll(adaptercode.ImportList(h.dirs.Run(), p.Name)) // An earlier host may have watched. A list that stays is only written in vain.
			continue
		}
		w, err := h.openWatcher(&h.set, p)
		if err != nil {
			return err
		}
		h.watchers = append(h.watchers, w)
	}
	return nil
}

func (h *Host) openWatcher(s *settings, p pool.Config) (watched, error) {
	if code, isShipped := s.shippedCodeOf(h.cfg, p.Name); isShipped {
		if code.fsys != nil {
			return watched{}, errdefs.New(errdefs.InvalidConfig, "pool %s: the files of Config.FS can't be watched: leave out FS or Watch", p.Name)
		}
		p.Command.Sources = []string{code.file}
	}
	if strings.HasPrefix(p.Command.Adapter, exec.Prefix) {
		return watched{}, errInstalled(p)
	}
	list := adaptercode.ImportList(h.dirs.Run(), p.Name)
	if err := os.MkdirAll(list, 0o700); err != nil {
		return watched{}, errdefs.Wrap(errdefs.InvalidConfig, err, "pool %s: the adapter's files can't be watched", p.Name)
	}
	w, err := watch.New(append(slices.Clone(p.Command.Sources), list))
	if err != nil {
		return watched{}, errdefs.Wrap(errdefs.InvalidConfig, err, "pool %s: the adapter's files can't be watched", p.Name)
	}
	return watched{p.Name, w}, nil
}

// watchAdded watches those pools of next that the host doesn't have yet, if Config.Watch is set.
func (h *Host) watchAdded(ctx context.Context, next settings) {
	for _, p := range next.pools {
		if !h.cfg.Watch || slices.Contains(h.poolNames(), p.Name) {
			continue
		}
		w, err := h.openWatcher(&next, p)
		if err != nil {
			h.logger.Error("a new pool's files aren't watched", "pool", p.Name, "error", err)
			continue
		}
		select {
		case h.addedWatchers <- w:
			continue
		case <-h.quit:
		case <-ctx.Done():
		}
		_ = h.runWatcher(ended(ctx), w) // that only closes it
	}
}

// refuseUnwatched fails for a pool that has nothing to watch although its workers have tried to
// start. Only the imports tell an editable install from a module in site-packages. After an upgrade
// the host goes on, because the workers may be older than the list.
func (h *Host) refuseUnwatched() error {
	if !h.cfg.Watch || h.inherited != nil {
		return nil
	}
	exists := func(e adaptercode.Import) bool {
		_, err := os.Stat(e.Path)
		return err == nil
	}
	for _, p := range h.set.pools {
		if len(p.Command.Sources) > 0 {
			continue
		}
		entries, _ := adaptercode.AllImports(adaptercode.ImportList(h.dirs.Run(), p.Name)) // A list that can't be read has no entries.
		if !slices.ContainsFunc(entries, exists) {
			return errInstalled(p)
		}
	}
	return nil
}

func errInstalled(p pool.Config) error {
	e := errdefs.New(errdefs.InvalidConfig, "pool %s: the files of adapter %q can't be watched, since it's an installed package", p.Name, p.Command.Adapter)
	e.Hint = "start in the folder that has its code, or name a file"
	return e
}

// watch reloads pools whose files have changed, until ctx ends.
func (h *Host) watch(ctx context.Context) error {
	var all errgroup.Group
	stops := map[string]context.CancelFunc{} // by pool
	run := func(w watched) {
		if stop := stops[w.pool]; stop != nil {
			stop() // It has watched an earlier pool of that name.
		}
		watching, stop := context.WithCancel(ctx)
		stops[w.pool] = stop
		all.Go(func() error {
			defer stop()
			return h.runWatcher(watching, w)
		})
	}
	for _, w := range h.watchers {
		run(w)
	}
	for {
		select {
		case w := <-h.addedWatchers:
			run(w)
		case <-ctx.Done():
			return all.Wait()
		}
	}
}

func (h *Host) runWatcher(ctx context.Context, w watched) error {
	return w.watcher.Run(ctx, func(ctx context.Context, blind error) {
		if slices.Contains(h.poolNames(), w.pool) {
			h.reloadChanged(ctx, w.pool, blind)
		}
	})
}

// reloadChanged reloads a pool whose files have changed. The engine logs a failed
// reload.
func (h *Host) reloadChanged(ctx context.Context, pool string, blind error) {
	if blind != nil {
		h.logger.Warn("some of the adapter's files aren't watched", "pool", pool, "error", blind)
	}
	h.logger.Info("the adapter's files have changed", "pool", pool)
	err := h.Reload(ctx, pool, nil)
	if h.cfg.OnReload != nil && ctx.Err() == nil {
		h.cfg.OnReload(pool, err)
	}
}
