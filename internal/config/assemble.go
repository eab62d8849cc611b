package config

import (
	"slices"
)

// draft holds the values of the knobs while they are assembled, and the origin of each value.
type draft struct {
	table   *table
	values  Settings
	origins map[string]Origin
}

func (r *reader) newDraft(pool string) *draft {
	d := &draft{table: r.table, values: r.table.defaults(), origins: map[string]Origin{}}
	kinds := []OriginKind{FromFile, FromEnviron, FromFlag}
	for _, kind := range kinds {
		d.lay(r.inherited, kind, "")
	}
	for _, kind := range kinds {
		d.lay(r.entries, kind, "")
		if pool != "" {
			d.lay(r.entries, kind, pool)
		}
	}
	for _, e := range r.over {
		e.knob.put(&d.values, e.value)
		d.origins[e.knob.Name] = e.origin
	}
	d.applyProfile()
	d.applyPoolProfile()
	return d
}

// lay applies the entries of one kind of source that are for a pool. If pool is empty, lay applies the
// entries that all pools share.
func (d *draft) lay(entries []entry, kind OriginKind, pool string) {
	for _, e := range entries {
		if e.origin.Kind == kind && e.pool == pool {
			e.knob.set(&d.values, e.value)
			d.origins[e.knob.Name] = e.origin
		}
	}
}

// isSet reports whether a source has set a knob. A derived value doesn't count.
func (d *draft) isSet(knob string) bool {
	o, ok := d.origins[knob]
	return ok && o.Kind != Derived
}

// derive sets a knob to a value that follows from the knob from, unless a source has set the knob.
func (d *draft) derive(knob string, value any, from string) {
	if d.isSet(knob) {
		return
	}
	d.table.named[knob].knob.set(&d.values, value)
	d.origins[knob] = Origin{Kind: Derived, Name: from}
}

// defaultPool is the name of the one pool of the single-pool form.
const defaultPool = "default"

// assemble makes a Config of the entries, whether they are in the single-pool or the multi-pool form.
func (r *reader) assemble() *Config {
	shared := r.newDraft("")
	c := &Config{File: r.src.File, Multi: len(r.pools) > 0, Warnings: r.odd}
	if len(r.src.YAML) == 0 {
		c.File = ""
	}
	r.oneForm()
	if !c.Multi && shared.values.Adapter != "" {
		r.pools = []declared{{defaultPool, shared.origins["adapter"]}}
	}
	rules := &rules{reader: r, config: c}
	for _, p := range r.pools {
		d := r.newDraft(p.name)
		rules.judge(d, p, c.Multi)
		rules.judgeModule(d, p.key("adapter_args", c.Multi))
		c.Pools = append(c.Pools, Pool{Name: p.name, Settings: d.values, origins: d.origins})
	}
	if len(c.Pools) == 0 {
		const asTheOnlyPool = false
		rules.judge(shared, declared{}, asTheOnlyPool)
	}
	rules.judgeHost(shared)
	c.Settings = shared.values
	c.origins = shared.origins
	return c
}

// oneForm refuses an adapter at the top beside pools.
func (r *reader) oneForm() {
	if len(r.pools) == 0 {
		return
	}
	i := slices.IndexFunc(r.entries, func(e entry) bool { return e.pool == "" && e.knob.Name == "adapter" })
	if i >= 0 {
		r.fault(r.entries[i].origin, "adapter", "both an adapter and pools are given: keep the top-level adapter for a single pool, or move it into one of the pools")
	}
}
