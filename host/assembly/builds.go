package assembly

import (
	"context"
	"io"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/environment"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ensureObserved is spec.Ensure, and tells the observer of ctx if that builds the environment.
func ensureObserved(ctx context.Context, pool string, spec environment.Spec, progress io.Writer) (environment.Environment, error) {
	if env, err := spec.Find(ctx); !env.Missing {
		return env, err
	}
	ended := envbuilder.ObserverOf(ctx)(pool)
	defer ended()
	return spec.Ensure(ctx, progress)
}

// buildAtStart is withEnvironments for a host that starts. In an upgrade the predecessor hears
// of each build, and a build ends when the predecessor is gone.
func buildAtStart(ctx context.Context, cfg Config, set settings) (settings, error) {
	if len(cfg.Inherit) == 0 {
		return withEnvironments(ctx, cfg, set)
	}
	if err := checkPredecessor(cfg, set); err != nil {
		return set, err
	}
	building, cancel := context.WithCancel(ctx)
	defer cancel()
	predecessor := upgrade.Predecessor{Files: cfg.Inherit, Gone: cancel}
	building = envbuilder.WithObserver(building, predecessor.AnnounceBuild)
	set, err := withEnvironments(building, cfg, set)
	if building.Err() != nil && ctx.Err() == nil {
		return set, errdefs.New(errdefs.StartFailed, "the old process is gone: the build of the environment was ended")
	}
	return set, err
}

// checkPredecessor refuses a running host that is older than the last release. That host then goes on.
func checkPredecessor(cfg Config, set settings) error {
	dir, err := set.dataDir(cfg)
	if err != nil || !datadir.IsTooOld(dir) {
		return err
	}
	e := errdefs.New(errdefs.VersionMismatch, "the running host is too old to hand over to this program")
	e.Hint = "upgrade it to version 1.2 first, or stop it and start this program"
	return e
}

// runningBuilds are the builds that a running host waits for: those of a reload of its
// configuration, and those of its successor.
type runningBuilds struct {
	observer envbuilder.Observer // that of the context of Start

	mu    sync.Mutex // guards pools
	pools []string
}

// begin is a envbuilder.Observer.
func (b *runningBuilds) begin(pool string) (ended func()) {
	b.mu.Lock()
	b.pools = append(b.pools, pool)
	b.mu.Unlock()
	observed := b.observer(pool)
	return func() {
		observed()
		b.mu.Lock()
		defer b.mu.Unlock()
		i := slices.Index(b.pools, pool)
		b.pools = slices.Delete(b.pools, i, i+1)
	}
}

// notices returns a sentence for each build.
func (b *runningBuilds) notices() (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, pool := range b.pools {
		all = append(all, envbuilder.Notice(pool))
	}
	return all
}
