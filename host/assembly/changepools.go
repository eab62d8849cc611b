package assembly

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// poolsKnob is the Knob of a config.Change that is about a whole pool.
const poolsKnob = "pools"

// changePools adds and removes pools, with their metrics, so that the host has the given ones.
func (r *reloader) changePools(ctx context.Context, pools []pool.Config) error {
	r.telemetry.SetPools(append(r.engine.Pools(), namesOf(pools)...))
	err := r.engine.ChangePools(ctx, pools)
	r.telemetry.SetPools(r.engine.Pools())
	return err
}

// reloadPools gives the host the pools of a configuration that was read again, and notes in out what
// came of that. It returns the pools that the host has then.
func (r *reloader) reloadPools(ctx context.Context, next settings, out *config.Reload) []pool.Config {
	had, wanted := r.engine.Pools(), namesOf(next.pools)
	added, removed := missingFrom(had, wanted), missingFrom(wanted, had)
	if len(added)+len(removed) == 0 {
		return next.pools
	}
	if !next.host.ReloadPools {
		hint := []config.Warning{{Origin: config.Origin{Kind: config.FromDefault}, Key: poolsKnob, Text: "a reload adds and removes pools only if the file has `reload_pools: true`"}}
		r.applied.logWarnings(hint)
		out.Warnings = slices.Concat(out.Warnings, hint)
		out.Changes = append(out.Changes, poolChanges(added, removed, config.ByRestart)...)
		return r.applied.keptPools(next)
	}
	r.watchers.add(ctx, next)
	if err := r.changePools(ctx, next.pools); err != nil {
		r.logger.Error("no pool was added or removed", "error", err)
		failure := *errdefs.Of(err)
		failure.Message = "no pool was added or removed: " + failure.Message
		out.Failures = append(out.Failures, &failure)
		return r.applied.keptPools(next)
	}
	out.Changes = append(out.Changes, poolChanges(added, removed, config.Live)...)
	return next.pools
}

func poolChanges(added, removed []string, effect config.Effect) (all []config.Change) {
	for _, name := range removed {
		all = append(all, config.Change{Pool: name, Knob: poolsKnob, Old: "there", New: "gone", Effect: effect})
	}
	for _, name := range added {
		all = append(all, config.Change{Pool: name, Knob: poolsKnob, Old: "absent", New: "new", Effect: effect})
	}
	return all
}

func (s *settings) pool(name string) (_ pool.Config, found bool) {
	for _, p := range s.pools {
		if p.Name == name {
			return p, true
		}
	}
	return pool.Config{}, false
}

func namesOf(pools []pool.Config) (all []string) {
	for _, p := range pools {
		all = append(all, p.Name)
	}
	return all
}

// missingFrom returns those of names that list lacks.
func missingFrom(list, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(list, name) })
}
