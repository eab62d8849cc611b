package assembly

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// overrideTries is how often a change of a pool's overrides is tried while others
// change them too.
const overrideTries = 10

// consistentWait bounds the wait for a majority before a change of overrides.
const consistentWait = 3 * time.Second

var _ rpc.PoolOverrides = (*Host)(nil)

// SetPoolOverrides is embed.Host.SetPoolOverrides, which has its description.
func (h *Host) SetPoolOverrides(ctx context.Context, pool string, knobs map[string]string) ([]config.Override, error) {
	if err := h.refuseEnded(); err != nil {
		return nil, err
	}
	return h.overrides.set(ctx, pool, knobs)
}

// UnsetPoolOverrides is embed.Host.UnsetPoolOverrides, which has its description.
func (h *Host) UnsetPoolOverrides(ctx context.Context, pool string, knobs ...string) (removed []string, err error) {
	if err := h.refuseEnded(); err != nil {
		return nil, err
	}
	return h.overrides.unset(ctx, pool, knobs...)
}

// PoolOverrides is embed.Host.PoolOverrides, which has its description.
func (h *Host) PoolOverrides() (all []config.Override) { return h.overrides.list() }

// overrideStore checks and stores the knobs that are set for all hosts of the cluster.
type overrideStore struct {
	registry  *cluster.Node // nil: the host can't store overrides
	applied   *appliedConfig
	hasQuorum func() bool
}

// set adds knobs to the overrides of a pool.
func (s *overrideStore) set(ctx context.Context, pool string, knobs map[string]string) ([]config.Override, error) {
	if len(knobs) == 0 {
		return nil, errdefs.New(errdefs.InvalidArguments, "no knob is given")
	}
	if err := s.checkPool(pool); err != nil {
		return nil, err
	}
	added, err := config.ReadOverrides(pool, knobs)
	if err != nil {
		return nil, err
	}
	var set []config.Override
	err = s.update(ctx, pool, func(former map[string]string) (map[string]string, error) {
		next := map[string]string{}
		maps.Copy(next, former)
		maps.Copy(next, added)
		set, err = s.check(pool, former, next)
		return next, err
	})
	return set, err
}

// unset removes knobs from the overrides of a pool.
func (s *overrideStore) unset(ctx context.Context, pool string, knobs ...string) (removed []string, err error) {
	err = s.update(ctx, pool, func(former map[string]string) (map[string]string, error) {
		if len(former) == 0 {
			if err := s.checkPool(pool); err != nil {
				return nil, err
			}
		}
		named, err := selectKnobs(former, knobs)
		if err != nil {
			return nil, err
		}
		next := maps.Clone(former)
		removed = nil
		for _, knob := range named {
			if _, ok := next[knob]; ok {
				delete(next, knob)
				removed = append(removed, knob)
			}
		}
		_, err = s.check(pool, former, next)
		return next, err
	})
	return removed, err
}

// selectKnobs translates the names of knobs into those of the table; all of former if
// none is named.
func selectKnobs(former map[string]string, knobs []string) (named []string, err error) {
	for _, knob := range knobs {
		if _, ok := former[knob]; !ok { // a knob of former may be unknown to this version
			if knob, err = config.Canonical(knob); err != nil {
				return nil, err
			}
		}
		named = append(named, knob)
	}
	if len(knobs) == 0 {
		named = slices.Collect(maps.Keys(former))
	}
	slices.Sort(named)
	return slices.Compact(named), nil
}

// list returns all overrides, with their effect on this host.
func (s *overrideStore) list() (all []config.Override) {
	if s.registry == nil {
		return nil
	}
	now := s.applied.Load().loaded
	over := s.registry.PoolOverrides()
	for _, pool := range slices.Sorted(maps.Keys(over)) {
		all = append(all, overridesOf(now, pool, over[pool])...)
	}
	return all
}

// overridesOf returns a pool's overrides with their effect on configuration c.
func overridesOf(c *config.Config, pool string, knobs map[string]string) (all []config.Override) {
	i := slices.IndexFunc(c.Pools, func(p config.Pool) bool { return p.Name == pool })
	for _, knob := range slices.Sorted(maps.Keys(knobs)) {
		o := config.Override{Pool: pool, Knob: knob, Value: knobs[knob], Note: "this host has no such pool"}
		if i >= 0 {
			o = c.Pools[i].Overridden(knob, o.Value)
		}
		all = append(all, o)
	}
	return all
}

// checkPool fails where no live host has the pool.
func (s *overrideStore) checkPool(pool string) error {
	known := map[string]bool{}
	for _, p := range s.applied.Load().pools {
		known[p.Name] = true
	}
	if s.registry != nil {
		for _, t := range s.registry.NodeTools() {
			known[t.Pool] = known[t.Pool] || t.Pool != ""
		}
	}
	if known[pool] {
		return nil
	}
	e := errdefs.New(errdefs.PoolNotFound, "no host that is up has a pool named %q", names.Cut(pool))
	e.Hint = nearest.Hint(pool, maps.Keys(known))
	return e
}

// update replaces a pool's overrides by what change makes of them. It calls
// change again when another host has changed them meanwhile.
func (s *overrideStore) update(ctx context.Context, pool string, change func(former map[string]string) (map[string]string, error)) error {
	if s.registry == nil {
		e := errdefs.New(errdefs.Conflict, "this host has no data directory, so it can't store overrides")
		e.Hint = "start it with a data directory: --data-dir DIR"
		return e
	}
	for range overrideTries {
		if err := s.awaitConsistent(ctx); err != nil {
			return err
		}
		former := s.registry.PoolOverrides()[pool]
		next, err := change(former)
		if err != nil || maps.Equal(former, next) {
			return err
		}
		err = s.registry.ChangePoolOverride(ctx, pool, former, next)
		if errdefs.ReasonOf(err) != errdefs.Conflict {
			return err
		}
	}
	return errdefs.New(errdefs.Conflict, "the overrides of pool %q are being changed by another command at the same time", names.Cut(pool))
}

// awaitConsistent waits, for at most consistentWait, until this node knows all
// overrides that were set before.
func (s *overrideStore) awaitConsistent(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, consistentWait)
	defer cancel()
	err := s.registry.Consistent(asking)
	if err == nil || asking.Err() == nil || ctx.Err() != nil {
		return err
	}
	e := errdefs.Wrap(errdefs.NoQuorum, err, "a majority of the nodes can't be reached, so nothing was changed")
	e.Hint = "`snakepit cluster status` says which nodes don't answer, and what to do"
	return e
}

// check returns the effect of next, a pool's overrides, on this host. It
// refuses what this host can't apply, except for overrides of former that it couldn't
// apply before either. A pool that this host doesn't have isn't checked.
func (s *overrideStore) check(pool string, former, next map[string]string) ([]config.Override, error) {
	src := s.applied.Load().src
	was, err := load(src, config.Overrides{pool: former})
	if err != nil {
		return nil, err
	}
	will, err := load(src, config.Overrides{pool: next})
	if err != nil {
		return nil, err
	}
	all := overridesOf(will, pool, next)
	if !slices.ContainsFunc(will.Pools, func(p config.Pool) bool { return p.Name == pool }) {
		return all, nil
	}
	var wrong []string
	for _, o := range all {
		if !o.Holds && !failedBefore(was, pool, o, former) {
			wrong = append(wrong, "pools."+pool+"."+o.Knob+": "+o.Note)
		}
	}
	if len(wrong) == 0 {
		return all, nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "it conflicts with the pool's other knobs: %s", strings.Join(wrong, "; "))
	e.Hint = "set or unset the related knobs in one command; `snakepit pools overrides` lists what is set"
	return nil, e
}

// failedBefore reports whether former has the override o with the same value, and the earlier
// configuration, was, couldn't apply it either.
func failedBefore(was *config.Config, pool string, o config.Override, former map[string]string) bool {
	value, found := former[o.Knob]
	if !found || value != o.Value {
		return false
	}
	return !overridesOf(was, pool, map[string]string{o.Knob: value})[0].Holds
}

// known returns the knobs that are set for all hosts of the cluster. They are unknown
// to a node that hasn't found a majority since it started: it uses its own
// configuration.
func (s *overrideStore) known() config.Overrides {
	if s.registry == nil || !s.hasQuorum() {
		return nil
	}
	return s.registry.PoolOverrides()
}
