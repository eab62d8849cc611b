package assembly

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/environment"
)

const outdatedText = "the workers keep their packages, and the pool's requirements ask for others: run `snakepit reload --config`"

// reportOutdatedEnvironments logs each pool whose workers have other packages than a new start
// would give them. An empty name stands for all pools.
func (r *reloader) reportOutdatedEnvironments(ctx context.Context, name string) {
	next, err := loadWithDeployment(r.cfg, r.overrides.known(), r.applied.Load().deployed)
	if err != nil {
		return // A reload of workers doesn't need the configuration, and ReloadConfig reports its errors.
	}
	now := r.applied.Load()
	for i, p := range next.pools {
		if name != "" && p.Name != name {
			continue
		}
		env, err := next.environmentOf(ctx, i).Find(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			r.cfg.notify(r.logger, "the workers keep their packages: "+err.Error(), "pool", p.Name)
		case now.isOutdated(p.Name, env):
			r.cfg.notify(r.logger, outdatedText, "pool", p.Name)
		case env.Warning != "" && !now.hasWarned(env.Warning):
			r.cfg.notify(r.logger, env.Warning, "pool", p.Name)
		}
	}
}

// isOutdated reports whether a pool runs in another environment than wanted.
func (s *settings) isOutdated(name string, wanted environment.Environment) bool {
	i := slices.IndexFunc(s.pools, func(p pool.Config) bool { return p.Name == name })
	if i < 0 || wanted.Dir == "" && !wanted.Missing {
		return false
	}
	used, _ := os.Stat(filepath.Dir(filepath.Dir(s.pools[i].Command.Path))) // nil is the same as no file
	found, _ := os.Stat(wanted.Dir)
	return !os.SameFile(used, found)
}

func (s *settings) hasWarned(text string) bool {
	return slices.ContainsFunc(s.loaded.Warnings, func(w config.Warning) bool { return w.Text == text })
}
