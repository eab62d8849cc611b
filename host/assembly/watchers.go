package assembly

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/watch"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// watchers reload the pools whose files change, if Config.Watch is set.
type watchers struct {
	cfg    Config
	runDir string
	engine *host.Host
	stop   *stopSignal
	logger hclog.Logger
	reload func(ctx context.Context, pool string, progress func(poolstatus.ReloadProgress)) error

	initial []watched    // of the pools with which the host starts
	added   chan watched // of pools that ReloadConfig adds
}

// watched is a pool whose adapter's files are watched.
type watched struct {
	pool    string
	watcher *watch.Watcher
}

// open watches the files of all adapters if Config.Watch is set.
func (ws *watchers) open(set *settings) error {
	for _, p := range set.pools {
		if !ws.cfg.Watch {
			_ = os.RemoveAll(adaptercode.ImportList(ws.runDir, p.Name)) // An earlier host may have watched. A list that stays is only written in vain.
			continue
		}
		w, err := ws.openPool(set, p)
		if err != nil {
			return err
		}
		ws.initial = append(ws.initial, w)
	}
	return nil
}

func (ws *watchers) openPool(s *settings, p pool.Config) (watched, error) {
	if code, isShipped := s.shippedCodeOf(ws.cfg, p.Name); isShipped {
		if code.fsys != nil {
			return watched{}, errdefs.New(errdefs.InvalidConfig, "pool %s: the files of Config.FS can't be watched: leave out FS or Watch", p.Name)
		}
		p.Command.Sources = []string{code.file}
	}
	if strings.HasPrefix(p.Command.Adapter, exec.Prefix) {
		return watched{}, errInstalled(p)
	}
	list := adaptercode.ImportList(ws.runDir, p.Name)
	if err := os.MkdirAll(list, 0o700); err != nil {
		return watched{}, errdefs.Wrap(errdefs.InvalidConfig, err, "pool %s: the adapter's files can't be watched", p.Name)
	}
	w, err := watch.New(append(slices.Clone(p.Command.Sources), list))
	if err != nil {
		return watched{}, errdefs.Wrap(errdefs.InvalidConfig, err, "pool %s: the adapter's files can't be watched", p.Name)
	}
	return watched{p.Name, w}, nil
}

// add watches those pools of next that the host doesn't have yet, if Config.Watch is set.
func (ws *watchers) add(ctx context.Context, next settings) {
	for _, p := range next.pools {
		if !ws.cfg.Watch || slices.Contains(ws.engine.Pools(), p.Name) {
			continue
		}
		w, err := ws.openPool(&next, p)
		if err != nil {
			ws.logger.Error("a new pool's files aren't watched", "pool", p.Name, "error", err)
			continue
		}
		select {
		case ws.added <- w:
			continue
		case <-ws.stop.begun:
		case <-ctx.Done():
		}
		_ = ws.runOne(ended(ctx), w) // that only closes it
	}
}

// refuseUnwatched fails for a pool that has nothing to watch although its workers have tried to
// start. Only the imports tell an editable install from a module in site-packages.
func (ws *watchers) refuseUnwatched(set *settings) error {
	if !ws.cfg.Watch {
		return nil
	}
	exists := func(e adaptercode.Import) bool {
		_, err := os.Stat(e.Path)
		return err == nil
	}
	for _, p := range set.pools {
		if len(p.Command.Sources) > 0 {
			continue
		}
		entries, _ := adaptercode.AllImports(adaptercode.ImportList(ws.runDir, p.Name)) // A list that can't be read has no entries.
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

// run reloads pools whose files have changed, until ctx ends.
func (ws *watchers) run(ctx context.Context) error {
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
			return ws.runOne(watching, w)
		})
	}
	for _, w := range ws.initial {
		run(w)
	}
	for {
		select {
		case w := <-ws.added:
			run(w)
		case <-ctx.Done():
			return all.Wait()
		}
	}
}

func (ws *watchers) runOne(ctx context.Context, w watched) error {
	return w.watcher.Run(ctx, func(ctx context.Context, blind error) {
		if slices.Contains(ws.engine.Pools(), w.pool) {
			ws.reloadChanged(ctx, w.pool, blind)
		}
	})
}

// reloadChanged reloads a pool whose files have changed. The engine logs a failed
// reload.
func (ws *watchers) reloadChanged(ctx context.Context, pool string, blind error) {
	if blind != nil {
		ws.logger.Warn("some of the adapter's files aren't watched", "pool", pool, "error", blind)
	}
	ws.logger.Info("the adapter's files have changed", "pool", pool)
	err := ws.reload(ctx, pool, nil)
	if ws.cfg.OnReload != nil && ctx.Err() == nil {
		ws.cfg.OnReload(pool, err)
	}
}

func (ws *watchers) restoreImportLists() {
	if !ws.cfg.Watch {
		return
	}
	for _, pool := range ws.engine.Pools() {
		_ = os.Mkdir(adaptercode.ImportList(ws.runDir, pool), 0o700) // Without a list, the adapter's own folder is still watched.
	}
}
