package config

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Overrides are knobs and their values, by pool, that hold on all hosts of a cluster
// in place of what each one's own configuration has.
type Overrides map[string]map[string]string

// Override is one knob that is set for all hosts, as one of them sees it.
type Override struct {
	Pool, Knob string
	Value      string // as it's set
	Own        string // what the host's own configuration has
	From       Origin // where Own comes from
	Holds      bool   // the host uses Value
	Note       string // why the host doesn't use Value, or only in part; empty if nothing is wrong
}

// CanOverride reports whether a knob may be set for all hosts. It must be a pool's knob whose new value holds
// at once. Knobs that describe the workers stay with each host, which has their code.
func (k Knob) CanOverride() bool { return k.Scope == OfPool && k.Effect == Live }

// Overridable returns the names of the knobs that may be set for all hosts.
func Overridable() (names []string) {
	for _, k := range Knobs() {
		if k.CanOverride() {
			names = append(names, k.Name)
		}
	}
	return names
}

// ReadOverrides checks knobs that are to be set for a pool on all hosts. A knob may be given by any of its
// names. The result has the table's names, and values as the table writes them. The error, invalid_config,
// names everything that's wrong.
func ReadOverrides(pool string, knobs map[string]string) (map[string]string, error) {
	r := &reader{table: newTable()}
	read := map[string]string{}
	hasWrongName := false
	for _, name := range slices.Sorted(maps.Keys(knobs)) {
		e, why := r.readOverride(pool, name, knobs[name])
		if f, ok := r.table.find(name); !ok || !f.knob.CanOverride() {
			hasWrongName = true
		}
		if why == "" {
			if _, twice := read[e.knob.Name]; twice {
				why = "it's set twice: it's another name of " + e.knob.Name
			}
		}
		if why != "" {
			r.fault(Origin{}, keyOf(pool, clip(name)), "%s", why)
			continue
		}
		read[e.knob.Name] = e.knob.format(e.value)
	}
	if hasWrongName {
		return read, overrideError(r.faults)
	}
	return read, asError(r.faults)
}

// Canonical returns the table's name of a knob that is given by any of its names. For an unknown name the
// error, invalid_config, suggests the knob that may be meant.
func Canonical(name string) (string, error) {
	t := newTable()
	f, ok := t.find(name)
	if !ok {
		return "", overrideError(Faults{{Text: t.unknown(name)}})
	}
	return f.knob.Name, nil
}

// Overridden describes how this host treats a knob of the pool that is set to value for all hosts.
func (p Pool) Overridden(knob, value string) Override {
	i := slices.IndexFunc(p.overrides, func(o Override) bool { return o.Knob == knob })
	switch {
	case i < 0:
		return Override{Pool: p.Name, Knob: knob, Value: value, Own: p.yamlOf(knob), From: p.Origin(knob), Note: "it isn't applied yet"}
	case p.overrides[i].Value != value:
		o := p.overrides[i]
		o.Value = value
		o.Holds = false
		o.Note = "it isn't applied yet"
		return o
	}
	return p.overrides[i]
}

// overrideError is asError with a hint that lists the knobs that may be set for all hosts.
func overrideError(faults Faults) error {
	err := asError(faults)
	if err == nil {
		return nil
	}
	e := errdefs.Of(err)
	e.Hint = "these can be set for all hosts: " + strings.Join(Overridable(), ", ")
	return e
}

// readOverride reads one override. If the override is refused, why gives the reason.
func (r *reader) readOverride(pool, name, text string) (e entry, why string) {
	f, ok := r.table.find(name)
	switch {
	case !ok:
		return entry{}, r.table.unknown(name)
	case f.knob.Scope == OfHost:
		return entry{}, "it's each host's own knob, not a pool's"
	case !f.knob.CanOverride():
		return entry{}, "it defines what workers are, so a new value needs new workers: set it in each host's own configuration"
	}
	v, err := f.knob.readIn(text, f.unit)
	if err != nil {
		return entry{}, err.Error()
	}
	return entry{f.knob, v, pool, overridden()}, ""
}

// override applies Sources.Overrides to the pools. If this host can't take an override, the host keeps its
// own value and warns, because other hosts may be able to take the override.
func (r *reader) override(c *Config) {
	for i, p := range r.pools {
		if knobs := r.src.Overrides[p.name]; len(knobs) > 0 {
			c.Pools[i] = r.overridden(c, p, c.Pools[i], knobs)
		}
	}
}

// overridden returns the pool own with those overrides applied that fit its other knobs.
func (r *reader) overridden(c *Config, p declared, own Pool, knobs map[string]string) Pool {
	var wanted []entry
	refused := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(knobs)) {
		e, why := r.readOverride(p.name, name, knobs[name])
		if why != "" { // another version of the program may have set the override
			refused[name] = why
			continue
		}
		wanted = append(wanted, e)
	}
	t := r.fitting(p, c.Multi, wanted, refused)
	t.pool.overrides = t.noted(own, knobs, refused, c.CallTimeout)
	for _, w := range t.warnings {
		if !slices.Contains(c.Warnings, w) {
			c.Warnings = append(c.Warnings, w)
		}
	}
	for _, o := range t.pool.overrides {
		if !o.Holds {
			c.Warnings = append(c.Warnings, Warning{overridden(), p.key(o.Knob, c.Multi), "set for all hosts, it doesn't hold on this one: " + o.Note})
		}
	}
	return t.pool
}

// trial is a pool with some overrides applied, and what the rules say about the result.
type trial struct {
	pool     Pool
	warnings []Warning
	faults   Faults
}

func (r *reader) try(p declared, multi bool, over []entry) trial {
	t := *r
	t.faults, t.over = nil, over
	judged := &Config{}
	d := t.newDraft(p.name)
	(&rules{reader: &t, config: judged}).judge(d, p, multi)
	return trial{Pool{Name: p.name, Settings: d.values, origins: d.origins}, judged.Warnings, t.faults}
}

// fitting applies all wanted overrides if they cause no fault. Otherwise it applies as many as fit each other
// and the host's own configuration, and adds the reasons for the others to refused.
func (r *reader) fitting(p declared, multi bool, wanted []entry, refused map[string]string) trial {
	best := r.try(p, multi, wanted)
	if len(best.faults) == 0 {
		return best
	}
	best = r.try(p, multi, nil)
	var taken []entry
	for grown := true; grown; { // some overrides fit only once others are applied
		grown = false
		for _, e := range wanted {
			if slices.ContainsFunc(taken, func(t entry) bool { return t.knob == e.knob }) {
				continue
			}
			t := r.try(p, multi, append(slices.Clip(taken), e))
			if len(t.faults) > 0 {
				refused[e.knob.Name] = t.faults[0].String()
				continue
			}
			delete(refused, e.knob.Name)
			best = t
			taken = append(taken, e)
			grown = true
		}
	}
	return best
}

// noted returns an Override for each of the knobs, with its Note.
func (t *trial) noted(own Pool, knobs, refused map[string]string, callTimeout time.Duration) (all []Override) {
	notes := maps.Clone(refused)
	_, queueTimeoutRefused := refused["queue_timeout"]
	queueTimeoutOverridden := !queueTimeoutRefused && t.pool.Origin("queue_timeout").Kind == FromOverride
	if queueTimeoutOverridden && t.pool.Settings.QueueTimeout >= callTimeout {
		notes["queue_timeout"] = "it never comes to its end: call_timeout, which includes it and expires first, is " + formatDuration(callTimeout)
	}
	for _, w := range t.warnings {
		if w.Origin.Kind == FromOverride {
			notes[w.knob()] = w.Text
		}
	}
	for _, name := range slices.Sorted(maps.Keys(knobs)) {
		_, isRefused := refused[name]
		all = append(all, Override{
			Pool: own.Name, Knob: name, Value: knobs[name], Own: own.yamlOf(name), From: own.Origin(name), Holds: !isRefused, Note: notes[name],
		})
	}
	return all
}

// yamlOf returns a knob's value as a file would have it, or "" if the pool has no such knob.
func (p Pool) yamlOf(knob string) string {
	for _, v := range p.Values() {
		if v.Knob.Name == knob {
			return v.YAML
		}
	}
	return ""
}

// overridden returns the origin that every override has.
func overridden() Origin { return Origin{Kind: FromOverride, Name: string(FromOverride)} }
