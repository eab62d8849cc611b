package assembly

import (
	"context"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/config"
)

// loadRelease is buildRelease, with the files as they were deployed. The folder that the host runs in
// already stays as it is, since its workers may be using what they have written.
func (a *appliedConfig) loadRelease(ctx context.Context, r deploy.Release) (next settings, err error) {
	now := a.Load().deployed
	if r.Dir == "" || r.Dir == now.Dir {
		return a.buildRelease(ctx, r)
	}
	build := now.store.BuildAfresh
	if r.Bundle == now.Bundle { // Its build has failed. The host ran it before, or restored its files at the first try.
		build = now.store.Build
	}
	err = build(r, func() (err error) {
		next, err = a.buildRelease(ctx, r)
		return err
	})
	return next, err
}

// buildRelease returns the settings in force with another release, and builds its environments. A pool
// that neither release has stays as it runs, whatever has become of its files.
func (a *appliedConfig) buildRelease(ctx context.Context, r deploy.Release) (settings, error) {
	was := a.Load()
	next, err := mergeSources(was.src, was.over, deployment{r, was.deployed.store})
	if err != nil {
		return next, err
	}
	a.applyLogPolicy(next)
	changes := func(pool string) bool { return r.Has(pool) || was.deployed.Has(pool) }
	for _, p := range next.loaded.Pools {
		if !changes(p.Name) {
			next.loaded = next.loaded.WithPoolOf(was.loaded, p.Name)
			continue
		}
		if err := next.addPool(a.cfg, p); err != nil {
			return next, err
		}
	}
	if next, err = withEnvironments(ctx, a.cfg, next); err != nil {
		return next, err
	}
	next.pools = append(next.pools, slices.DeleteFunc(slices.Clone(was.pools), func(p pool.Config) bool { return changes(p.Name) })...)
	return next, next.checkOpenFiles(maxOpenFiles())
}

// deployWarnings lists the warnings about the deployed file, and about its pools' environments.
func (s *settings) deployWarnings() (all []string) {
	for _, w := range s.loaded.Warnings {
		pool, ofEnvironment := strings.CutPrefix(w.Key, "pool ")
		ofFile := w.Origin.Kind == config.FromFile && w.Origin.Name == s.src.Deployed.File
		if ofFile || ofEnvironment && s.deployed.Has(pool) {
			all = append(all, w.String())
		}
	}
	return all
}
