package backend

import "context"

// OverrideStore sets knobs for all hosts of a cluster, through a running host.
type OverrideStore interface {
	// Override sets knobs of a pool, and returns all of the pool's overrides, with
	// warnings about them.
	Override(ctx context.Context, pool string, knobs map[string]string) (set map[string]string, warnings []string, err error)
	// Restore removes the overrides of the named knobs of a pool, or of all its knobs if none is
	// named. It returns the knobs that had an override.
	Restore(ctx context.Context, pool string, knobs []string) (removed []string, err error)
	// Overrides lists what is set, by pool and knob.
	Overrides(ctx context.Context) ([]PoolOverride, error)
}

// PoolOverride is a knob that is set for all hosts, as `pools overrides` shows it.
type PoolOverride struct {
	Pool  string `json:"pool" doc:"the pool"`
	Knob  string `json:"knob" doc:"the knob's name"`
	Value string `json:"value" doc:"value for all hosts"`
	Own   string `json:"own" doc:"value in this host's own configuration"`
	From  string `json:"own_from" doc:"where that value comes from"`
	Holds bool   `json:"holds" doc:"true if the value for all hosts is in effect on this host"`
	Note  string `json:"note,omitempty" doc:"why that value isn't in effect here, or only in part"`
}

// Override implements OverrideStore.
func (h remote) Override(ctx context.Context, pool string, knobs map[string]string) (set map[string]string, warnings []string, err error) {
	return h.SetPoolOverrides(ctx, pool, knobs)
}

// Restore implements OverrideStore.
func (h remote) Restore(ctx context.Context, pool string, knobs []string) ([]string, error) {
	return h.UnsetPoolOverrides(ctx, pool, knobs...)
}

// Overrides implements OverrideStore.
func (h remote) Overrides(ctx context.Context) ([]PoolOverride, error) {
	list, err := h.PoolOverrides(ctx)
	var all []PoolOverride
	for _, o := range list {
		all = append(all, PoolOverride{o.GetPool(), o.GetKnob(), o.GetValue(), o.GetOwn(), o.GetOwnFrom(), o.GetHolds(), o.GetNote()})
	}
	return all, err
}
