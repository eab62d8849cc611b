package values

import (
	"math"
	"slices"
)

// A rank orders the keys of a field. If a value has several of them, the key with the lowest rank counts.
type rank uint8

const (
	unseen rank = iota
	ownKey      // the aliases follow
)

// rankOf returns the rank of a key that belongs to a field with these aliases.
func rankOf(key string, aliases []string) rank {
	return ownKey + rank(min(slices.Index(aliases, key)+1, math.MaxUint8-int(ownKey))) //nolint:gosec // min bounds it
}

// keyIn returns the key that counts for a field, and reports whether entries has one.
func keyIn[V any](entries map[string]V, f field) (string, bool) {
	if _, ok := entries[f.name]; ok {
		return f.name, true
	}
	for _, alias := range f.aliases {
		if _, ok := entries[alias]; ok {
			return alias, true
		}
	}
	return f.name, false
}

// planByNames returns the plan of a struct in which one field's name in Python is another field's key, with the names
// as its keys. It's nil for any other struct.
func planByNames(p *plan) *plan {
	if !slices.ContainsFunc(p.fields, func(f field) bool { return f.pythonName != "" }) {
		return nil
	}
	fields := slices.Clone(p.fields)
	for i, f := range fields {
		fields[i].name, fields[i].key, fields[i].aliases = f.pythonName, encodedName(f.pythonName), nil
	}
	named := &plan{t: p.t, layout: p.layout}
	named.setFields(fields)
	return named
}

// planFor returns the plan by which the worker reads entries: by Python's names if all keys are such names, and one of
// them is no field's own key.
func planFor[V any](entries map[string]V, p *plan) *plan {
	if p.byNames == nil {
		return p
	}
	chosen := p
	for key := range entries {
		if exactField(p.byNames.fields, key) < 0 {
			return p
		}
		if !slices.ContainsFunc(p.fields, func(f field) bool { return f.name == key }) {
			chosen = p.byNames
		}
	}
	return chosen
}
