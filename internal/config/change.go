package config

import (
	"maps"
	"slices"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Change is a knob whose value differs between two configurations.
type Change struct {
	Pool     string // empty for a knob of the host
	Knob     string // or "pools", where a pool is new or gone
	Old, New string
	Effect   Effect // what it takes for the new value to hold
}

// Reload is the outcome of reading a running host's configuration again.
type Reload struct {
	Changes  []Change // a change that needs a restart is listed, but wasn't applied
	Warnings []Warning
	Failures []*errdefs.Error // of pools whose new workers can't start; their old workers keep serving
}

// Changes returns the knobs that differ between c and next. A pool that only c or only next has counts as one
// change with the effect ByRestart; a host that adds or removes the pool lists that itself.
func (c *Config) Changes(next *Config) []Change {
	found := changes("", c.Values(), next.Values())
	for _, p := range c.Pools {
		i := next.index(p.Name)
		if i < 0 {
			found = append(found, Change{p.Name, poolsKey, "there", "gone", ByRestart})
			continue
		}
		found = append(found, changes(p.Name, p.Values(), next.Pools[i].Values())...)
	}
	for _, n := range next.Pools {
		if c.index(n.Name) < 0 {
			found = append(found, Change{n.Name, poolsKey, "absent", "new", ByRestart})
		}
	}
	return found
}

func (c *Config) index(pool string) int {
	return slices.IndexFunc(c.Pools, func(p Pool) bool { return p.Name == pool })
}

// changes compares the knobs that both lists have. Only a host without pools lists the knobs of pools.
func changes(pool string, old, now []Value) []Change {
	var found []Change
	for _, v := range now {
		k := v.Knob
		i := slices.IndexFunc(old, func(o Value) bool { return o.Knob.Name == k.Name })
		switch {
		case i < 0:
		case old[i].raw != v.raw:
			found = append(found, Change{pool, k.Name, old[i].YAML, v.YAML, k.Effect})
		case k.Name == "blas_threads" && old[i].orDefault() != v.orDefault():
			// A limit that is set reaches more libraries than the same limit by default.
			found = append(found, Change{pool, k.Name, old[i].orDefault(), v.orDefault(), k.Effect})
		}
	}
	return found
}

// orDefault returns the value's YAML, or "default" if nothing has set the knob.
func (v Value) orDefault() string {
	if v.From == (Origin{}) {
		return string(FromDefault)
	}
	return v.YAML
}

// WithWorkersOf returns a copy of c in which a pool's knobs with the effect ByWorkers have their values from
// other. It returns c if either configuration lacks the pool.
func (c *Config) WithWorkersOf(other *Config, pool string) *Config {
	i, j := c.index(pool), other.index(pool)
	if i < 0 || j < 0 {
		return c
	}
	mixed := *c
	mixed.Pools = slices.Clone(c.Pools)
	for _, k := range Knobs() {
		if k.Effect == ByWorkers {
			k.put(&mixed.Pools[i].Settings, k.get(&other.Pools[j].Settings))
		}
	}
	// For blas_threads the workers depend on the origin too.
	origins := map[string]Origin{}
	maps.Copy(origins, c.Pools[i].origins)
	origins["blas_threads"] = other.Pools[j].Origin("blas_threads")
	mixed.Pools[i].origins = origins
	return &mixed
}

// WithPoolOf returns a copy of c in which a pool is replaced by the same pool of other. It returns c if
// either configuration lacks the pool.
func (c *Config) WithPoolOf(other *Config, pool string) *Config {
	i, j := c.index(pool), other.index(pool)
	if i < 0 || j < 0 {
		return c
	}
	mixed := *c
	mixed.Pools = slices.Clone(c.Pools)
	mixed.Pools[i] = other.Pools[j]
	return &mixed
}
