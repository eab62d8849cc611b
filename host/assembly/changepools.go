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
func (h *Host) changePools(ctx context.Context, pools []pool.Config) error {
	h.telemetry.SetPools(append(h.poolNames(), namesOf(pools)...))
	err := h.engine.ChangePools(ctx, pools)
	h.telemetry.SetPools(h.poolNames())
	return err
}

// reloadPools gives the host the pools of a configuration that was read again, and notes in out what
// came of that. It returns the pools that the host has then.
func (h *Host) reloadPools(ctx context.Context, next settings, out *config.Reload) []pool.Config {
	had, wanted := h.poolNames(), namesOf(next.pools)
	added, removed := missingFrom(had, wanted), missingFrom(wanted, had)
	if len(added)+len(removed) == 0 {
		return next.pools
	}
	if !next.host.ReloadPools {
		hint := []config.Warning{{Origin: config.Origin{Kind: config.FromDefault}, Key: poolsKnob, Text: "a reload adds and removes pools only if the file has `reload_pools: true`"}}
		h.logWarnings(hint)
		out.Warnings = slices.Concat(out.Warnings, hint)
		out.Changes = append(out.Changes, poolChanges(added, removed, config.ByRestart)...)
		return h.keptPools(next)
	}
	h.watchAdded(ctx, next)
	if err := h.changePools(ctx, next.pools); err != nil {
		h.logger.Error("no pool was added or removed", "error", err)
		failure := *errdefs.Of(err)
		failure.Message = "no pool was added or removed: " + failure.Message
		out.Failures = append(out.Failures, &failure)
		return h.keptPools(next)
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

// poolNames lists the pools that take calls now.
func (h *Host) poolNames() []string { return h.engine.Pools() }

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
