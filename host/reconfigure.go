package host

import (
	"context"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Reconfigure gives the pools a new configuration while they run. All of it is checked
// first: an invalid one changes nothing, and fails with invalid_config. Then each pool
// applies its own part at once: a smaller pool drains workers, and new timeouts hold for
// the next calls.
//
// Where the command or the settings of workers have changed, the workers are replaced as by
// [Host.Reload], and Reconfigure waits for that. When the new ones can't start, or ctx ends
// before all are there, the former command and settings are put back, so that the next
// Reconfigure tries again. A new or missing pool is listed as refused: see [Host.ChangePools].
//
// It returns one change for each pool that differs, sorted by name. When ctx ends, workers
// that were replaced stay. Errors: invalid_config, draining, and those of ctx.
func (h *Host) Reconfigure(ctx context.Context, pools []pool.Config) ([]pool.Change, error) {
	pools, release, err := h.beginReconfiguring(ctx, pools)
	if err != nil {
		return nil, err
	}
	defer release()
	defer h.toolPublisher.Wake() // The description of a tool may name knobs.
	changes := h.refusedPools(pools)
	for i := range pools {
		p := h.pools.Named(pools[i].Name)
		if p == nil {
			continue
		}
		c, err := h.reconfigurePool(ctx, p, &pools[i])
		if err != nil {
			return changes, err
		}
		if len(c.Changed) > 0 {
			changes = append(changes, c)
		}
	}
	slices.SortFunc(changes, func(a, b pool.Change) int { return strings.Compare(a.Pool, b.Pool) })
	return changes, nil
}

func (h *Host) reconfigurePool(ctx context.Context, p *pool.Pool, cfg *pool.Config) (pool.Change, error) {
	replacement := h.sessions.Memory.BeginReplacement(p)
	was := p.Config()
	c, err := p.Reconfigure(ctx, h.life.Stopped(), cfg)
	if was.SessionTTL != cfg.SessionTTL || was.KeepsData != cfg.KeepsData {
		h.sessions.Retime(p)
	}
	if len(c.Changed) > 0 && err == nil {
		replacement.Include(ctx, p.Unseated(ctx, h.life.Stopped()))
	}
	c.Warning = replacement.End()
	if _, stays := p.Staying(); stays != nil && c.Reload { // It's no error, since the new workers serve all other calls.
		c.Warning = strings.TrimPrefix(c.Warning+"; "+errdefs.Of(stays).Message, "; ")
	}
	return c, err
}

// beginReconfiguring checks pools, fills in their defaults, and waits until no other change is under way.
func (h *Host) beginReconfiguring(ctx context.Context, pools []pool.Config) (_ []pool.Config, release func(), err error) {
	cfg := h.cfg
	cfg.Pools = pools
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, nil, err
	}
	select {
	case h.reconfiguring <- struct{}{}:
		return cfg.Pools, func() { <-h.reconfiguring }, nil
	case <-ctx.Done():
		return nil, nil, errdefs.Ended(ctx, "while another configuration was applied")
	}
}

// refusedPools lists the pools that are new or missing in the configuration, as refused
// changes.
func (h *Host) refusedPools(pools []pool.Config) []pool.Change {
	changes := []pool.Change{}
	named := map[string]bool{}
	for _, c := range pools {
		named[c.Name] = true
		if h.pools.Named(c.Name) == nil {
			changes = append(changes, pool.Change{Pool: c.Name, Refused: []string{"the pool is new"}})
		}
	}
	for _, p := range h.pools.Serving() {
		if !named[p.Name()] {
			changes = append(changes, pool.Change{Pool: p.Name(), Refused: []string{"the pool isn't wanted any more"}})
		}
	}
	return changes
}
