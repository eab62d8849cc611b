package values

import (
	"net/url"
	"reflect"
	"slices"
)

// A layout is what the tags named snakepit say of a struct as a whole. They express what Python's
// types have and Go's lack, and proto/TYPES.md lists them.
type layout struct {
	tuple   bool  // the fields travel by their place
	ordered bool  // the fields may come by their place
	union   bool  // each field points to a struct, and the one that is set travels
	open    bool  // an input may have unknown keys
	rest    []int // the index of the map for all other keys; nil: the struct has none
}

// marksOf reads a field's tag named snakepit, which has the form of a URL's query.
func marksOf(sf reflect.StructField) url.Values {
	tag, ok := sf.Tag.Lookup("snakepit")
	if !ok {
		return nil
	}
	marks, _ := url.ParseQuery(tag) // a malformed part is ignored, as in any other tag
	return marks
}

func structLayout(t reflect.Type) (l layout) {
	for sf := range t.Fields() {
		marks := marksOf(sf)
		l.tuple = l.tuple || marks.Has("item")
		l.ordered = l.ordered || l.tuple || marks.Has("ordered")
		l.open = l.open || marks.Has("open")
		l.union = l.union || marks.Has("option")
		if marks.Has("rest") && sf.IsExported() && sf.Type.Kind() == reflect.Map && sf.Type.Key() == reflect.TypeFor[string]() {
			l.rest = sf.Index
		}
	}
	return l
}

func hasConstants(entries map[string]any, t reflect.Type) bool {
	return !slices.ContainsFunc(planFor(entries, planOf(t)).fields, func(f field) bool {
		key, _ := keyIn(entries, f)
		return f.constant != "" && entries[key] != f.constant
	})
}
