package embed

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Reloaded is the outcome of [Host.ReloadConfig].
type Reloaded struct {
	Changes  []Change // a change that needs a restart is listed, but wasn't applied
	Warnings []string
	Failures []*errdefs.Error // of pools whose new workers can't start; their old workers keep serving
}

// Change is a knob that has got another value.
type Change struct {
	Pool     string // empty for a knob of the host
	Knob     string // or "pools", where a pool is new or gone
	Old, New string
	Effect   string // what it takes for the new value to hold, as in the table of knobs
}

// ReloadConfig reads Config.File again and applies what a running host can change. Most
// knobs of pools change at once. For a change of what a worker is, ReloadConfig
// replaces the workers and waits for that. With the knob reload_pools, pools are added and removed too.
//
// Knobs that need a restart are listed among the changes and stay as they are. Deployed pools, and overrides
// that are set for all hosts, still apply. If a pool needs a new environment, ReloadConfig
// builds that first, while the old workers serve.
//
// Errors: invalid_config with everything that is wrong, and then nothing has changed;
// conflict while another reload is running; draining; the cause of ctx's end.
func (h *Host) ReloadConfig(ctx context.Context) (Reloaded, error) {
	r, err := h.assembled.ReloadConfig(ctx)
	changes := convert(r.Changes, func(c config.Change) Change {
		return Change{Pool: c.Pool, Knob: c.Knob, Old: c.Old, New: c.New, Effect: string(c.Effect)}
	})
	return Reloaded{Changes: changes, Warnings: convert(r.Warnings, config.Warning.String), Failures: r.Failures}, err
}

// Override is a knob that is set for all hosts, as this host sees it.
type Override struct {
	Pool, Knob string
	Value      string // as it's set
	Own        string // what the host's own configuration has
	Holds      bool   // the host uses Value
	Note       string // why the host doesn't use Value, or only in part; empty if nothing is wrong
}

func override(o config.Override) Override {
	return Override{Pool: o.Pool, Knob: o.Knob, Value: o.Value, Own: o.Own, Holds: o.Holds, Note: o.Note}
}

// PoolOverrides lists the knobs that are set for all hosts, sorted by pool and knob,
// with their effect on this host.
func (h *Host) PoolOverrides() []Override { return convert(h.assembled.PoolOverrides(), override) }

// SetPoolOverrides sets knobs of all pools of a name, on all hosts of the cluster, over
// each host's own configuration. It returns all overrides of the pool as this host
// applies them. It blocks until the change is durable; the hosts, this one included,
// apply it within moments. A host by itself is a cluster of one.
//
// Errors: invalid_config lists all knobs that can't be overridden or that contradict
// this host's configuration, and then nothing has changed; pool_not_found where no live
// host has the pool; conflict for a host without a data directory; no_quorum.
func (h *Host) SetPoolOverrides(ctx context.Context, pool string, knobs map[string]string) ([]Override, error) {
	all, err := h.assembled.SetPoolOverrides(ctx, pool, knobs)
	return convert(all, override), err
}

// UnsetPoolOverrides removes overrides of a pool, all of them if no knob is named, and
// returns the knobs that it has removed. Each host's own configuration holds again.
// Errors: those of SetPoolOverrides. Overrides of a pool that no host has any more can
// be removed too.
func (h *Host) UnsetPoolOverrides(ctx context.Context, pool string, knobs ...string) (removed []string, err error) {
	return h.assembled.UnsetPoolOverrides(ctx, pool, knobs...)
}
