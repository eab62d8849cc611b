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

// formByNames returns the form of a struct in which one field's name in Python is another field's key, with the names
// as its keys. It's nil for any other struct.
func formByNames(form *typeForm) *typeForm {
	if !slices.ContainsFunc(form.fields, func(f field) bool { return f.pythonName != "" }) {
		return nil
	}
	named := &typeForm{layout: form.layout, fields: slices.Clone(form.fields)}
	for i, f := range named.fields {
		named.fields[i].name, named.fields[i].aliases = f.pythonName, nil
	}
	return named
}

// formFor returns the form by which the worker reads entries: by Python's names if all keys are such names, and one of
// them is no field's own key.
func formFor[V any](entries map[string]V, form *typeForm) *typeForm {
	if form.byNames == nil {
		return form
	}
	chosen := form
	for key := range entries {
		if exactField(form.byNames.fields, key) < 0 {
			return form
		}
		if !slices.ContainsFunc(form.fields, func(f field) bool { return f.name == key }) {
			chosen = form.byNames
		}
	}
	return chosen
}
