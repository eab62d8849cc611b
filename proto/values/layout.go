package values

import (
	"io"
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
		l.union = l.union || marks.Has("option")
		if marks.Has("rest") && sf.IsExported() && sf.Type.Kind() == reflect.Map && sf.Type.Key() == reflect.TypeFor[string]() {
			l.rest = sf.Index
		}
	}
	return l
}

func isTuple(v reflect.Value) bool { return v.Kind() == reflect.Struct && formOf(v.Type()).ordered }

// laidOut writes the entries of a struct that is a tuple or a union.
func (e *encoder) laidOut(t reflect.Type, entries Map) error {
	if formOf(t).tuple {
		items := make(Tuple, len(entries))
		for i, entry := range entries {
			items[i] = entry.Value
		}
		return e.encode(items)
	}
	if len(entries) != 1 {
		return faultf("%d fields of the union %s are set; set exactly one", len(entries), t)
	}
	return e.encode(entries[0].Value)
}

// withRest adds the entries of a struct's map for other keys.
func withRest(entries Map, v reflect.Value, form *typeForm) (Map, error) {
	rest := v.FieldByIndex(form.rest)
	var keys []string
	for key := range rest.Seq() {
		keys = append(keys, key.String())
	}
	slices.Sort(keys)
	for _, key := range keys {
		if exactField(form.fields, key) >= 0 {
			return nil, within(faultf("%s has a field for this key; set that field", v.Type()), key)
		}
		entries = append(entries, Entry{key, rest.MapIndex(reflect.ValueOf(key)).Interface()})
	}
	return entries, nil
}

// restEntry reads a value into a struct's map for other keys.
func (d decoder) restEntry(rest reflect.Value, key string) error {
	element := reflect.New(rest.Type().Elem()).Elem()
	if err := d.value(element); err != nil {
		return within(err, key)
	}
	if rest.IsNil() {
		rest.Set(reflect.MakeMap(rest.Type()))
	}
	rest.SetMapIndex(reflect.ValueOf(key), element)
	return nil
}

// items reads n values into the fields of a struct that is a tuple.
func (d decoder) items(v reflect.Value, n int) error {
	fields := formOf(v.Type()).fields
	if n != len(fields) {
		return faultf("expected a tuple of %d items, got %d", len(fields), n)
	}
	for i, f := range fields {
		if err := d.value(fieldAt(v, f.index)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

// option reads a map into that option of a union whose constants the map has.
func (d decoder) option(v reflect.Value) error {
	entries, err := d.peekEntries()
	if err != nil {
		return err
	}
	v.SetZero()
	for _, f := range formOf(v.Type()).fields {
		option := fieldAt(v, f.index)
		if hasConstants(entries, pointedTo(option.Type())) {
			return d.value(option)
		}
	}
	return faultf("the value has the tag of no option of %s", v.Type())
}

// peekEntries returns the entries of the next value, a map, and leaves that value unread.
func (d decoder) peekEntries() (map[string]any, error) {
	start := d.offset()
	got, err := d.parser().any()
	if err != nil {
		return nil, err
	}
	entries, _ := got.(map[string]any)
	_, err = d.src.Seek(int64(start), io.SeekStart)
	return entries, err
}

func hasConstants(entries map[string]any, t reflect.Type) bool {
	return !slices.ContainsFunc(formFor(entries, formOf(t)).fields, func(f field) bool {
		key, _ := keyIn(entries, f)
		return f.constant != "" && entries[key] != f.constant
	})
}
