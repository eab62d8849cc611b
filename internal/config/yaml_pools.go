package config

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// readPools reads the multi-pool form: a list of maps with a name, or a map by name.
func (r *reader) readPools(n *yaml.Node) {
	switch {
	case isAbsent(n):
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			if len(r.pools) >= maxPools {
				r.fault(r.at(item), poolsKey, "more than %d pools", maxPools)
				return
			}
			r.readPool(resolve(item))
		}
	case n.Kind == yaml.MappingNode:
		for key, value := range r.pairs(n, poolsKey) {
			if r.declare(key.Value, r.at(key)) {
				r.readPoolKnobs(key.Value, value)
			}
		}
	default:
		r.fault(r.at(n), poolsKey, "want a list of pools, each a map with a name, or a map of pools by name")
	}
}

func (r *reader) readPool(n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		r.fault(r.at(n), poolsKey, "want a map with the pool's name and its knobs, not %s", shape(n))
		return
	}
	key, value := r.nameOf(n)
	if key == nil || value.Kind != yaml.ScalarNode {
		r.fault(r.at(n), poolsKey, "the pool has no name")
		return
	}
	name, err := r.expand(value.Value)
	if err != nil {
		r.fault(r.at(n), "pools.name", "%v", err)
		return
	}
	if r.declare(name, r.at(key)) {
		r.readPoolKnobs(name, n)
	}
}

// nameOf returns the nodes of a pool's name, or nil if the pool has no name. A second name is a fault.
func (r *reader) nameOf(pool *yaml.Node) (key, value *yaml.Node) {
	for i := 0; i+1 < len(pool.Content); i += 2 {
		k := pool.Content[i]
		switch {
		case k.Kind != yaml.ScalarNode || canonical(k.Value) != nameKey:
		case key != nil:
			r.fault(r.at(k), "pools.name", "it's given twice; the first is at line %d", key.Line)
		default:
			key, value = k, resolve(pool.Content[i+1])
		}
	}
	return key, value
}

func (r *reader) readPoolKnobs(pool string, n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		r.fault(r.at(n), keyOf(pool, "")+"*", "want the pool's knobs, not %s", shape(n))
		return
	}
	seen := keys{}
	for key, value := range r.pairs(n, poolsKey) {
		if canonical(key.Value) != nameKey {
			r.readKnob(key, value, "", pool, seen)
		}
	}
}

// isAbsent reports whether a key is missing, or has the value null.
func isAbsent(n *yaml.Node) bool {
	if n == nil {
		return true
	}
	return n.Kind == yaml.ScalarNode && n.Tag == "!!null"
}

// readLegacy reads pool_config, the older single-pool form. Its knobs win over the knobs at the top, except
// for pool_size and adapter.
func (r *reader) readLegacy(n *yaml.Node) {
	if isAbsent(n) {
		return
	}
	top := len(r.entries)
	r.readPoolKnobs(defaultPool, n)
	own := slices.Clone(r.entries[top:])
	r.entries = r.entries[:top]
	for _, e := range own {
		topGoesFirst := e.knob.Name == "pool_size" || e.knob.Name == "adapter"
		if topGoesFirst && slices.ContainsFunc(r.entries[:top], func(t entry) bool { return t.knob == e.knob }) {
			continue
		}
		if topGoesFirst {
			e.pool = ""
		}
		r.entries = append(r.entries, e)
	}
}
