package values

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"unicode/utf8"
)

func (e *encoder) stringMap(m map[string]any) error {
	keys := make([]string, 0, len(m))
	for k := range m {
		if !utf8.ValidString(k) {
			return e.reflectedMap(reflect.ValueOf(m))
		}
		keys = append(keys, k)
	}
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.out.EncodeMapLen(len(m)); err != nil {
		return err
	}
	slices.Sort(keys)
	for _, k := range keys {
		if err := e.entry(k, m[k]); err != nil {
			return err
		}
	}
	return nil
}

func (e *encoder) entry(key string, v any) error {
	if err := e.out.EncodeString(key); err != nil {
		return err
	}
	return within(e.encode(v), key)
}

func (e *encoder) structure(v reflect.Value) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	form := formOf(v.Type())
	m, err := entriesOf(v, form, make(Map, 0, len(form.fields)))
	if err != nil {
		return err
	}
	if form.tuple || form.union {
		return e.laidOut(v.Type(), m)
	}
	if err := e.out.EncodeMapLen(len(m)); err != nil {
		return err
	}
	for _, f := range m {
		name, _ := f.Key.(string)
		if !utf8.ValidString(name) {
			return faultf("the name of the field %q isn't UTF-8", name)
		}
		if err := e.entry(name, f.Value); err != nil {
			return err
		}
	}
	return nil
}

// entriesOf appends the fields of a struct that travel to m.
func entriesOf(v reflect.Value, form *typeForm, m Map) (Map, error) {
	for _, f := range form.fields {
		fv, err := v.FieldByIndexErr(f.index)
		if err != nil || (f.omitEmpty && isEmpty(fv)) || (f.omitZero && fv.IsZero()) {
			continue // an error means that it's a field of an embedded nil pointer
		}
		if f.constant != "" && fv.IsZero() {
			fv = reflect.ValueOf(f.constant)
		}
		m = append(m, Entry{f.name, f.travelling(fv)})
	}
	if form.rest != nil {
		return withRest(m, v, form)
	}
	return m, nil
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() { //nolint:exhaustive // structs are never empty, as in encoding/json
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

// reflectedMap writes entries sorted by their encoded keys.
func (e *encoder) reflectedMap(v reflect.Value) error {
	m := make(Map, 0, v.Len())
	for it := v.MapRange(); it.Next(); {
		m = append(m, Entry{it.Key().Interface(), it.Value().Interface()})
	}
	return e.entries(m, sortedByKey)
}

func (e *encoder) orderedMap(m Map) error { return e.entries(m, inGivenOrder) }

type encodedKey struct {
	key   []byte
	entry Entry
}

func compareKeys(a, b encodedKey) int { return bytes.Compare(a.key, b.key) }

// checkDistinct refuses keys that travel alike, because a reader would keep only one of their
// entries. It allows two NaNs, which differ for the reader too.
func checkDistinct(keys []encodedKey) error {
	if !slices.IsSortedFunc(keys, compareKeys) {
		keys = slices.SortedFunc(slices.Values(keys), compareKeys)
	}
	for i := 1; i < len(keys); i++ {
		if key := keys[i].entry.Key; compareKeys(keys[i-1], keys[i]) == 0 && !isNaN(key) {
			return faultf("two keys of type %T travel alike: they differ only in data that isn't exported, their address or their type; "+
				"use other keys, or give the type a MarshalText", key)
		}
	}
	return nil
}

func isNaN(key any) bool {
	v := reflect.ValueOf(key)
	return v.CanFloat() && math.IsNaN(v.Float())
}

// set writes the items of a set. Opaque items may travel alike, as a map's keys may.
func (e *encoder) set(items []any) error {
	if err := e.list(items); err != nil || !e.hid {
		return err
	}
	keys := make([]encodedKey, len(items))
	for i, item := range items {
		var buf bytes.Buffer
		if err := newEncoder(&buf, e.depth).encode(item); err != nil {
			return err
		}
		keys[i] = encodedKey{buf.Bytes(), Entry{Key: item}}
	}
	return checkDistinct(keys)
}

// The values for the parameter sorted of entries.
const (
	sortedByKey  = true
	inGivenOrder = false
)

// entries writes a map. It uses msgpack's map type if [isNativeKey] holds for every key,
// otherwise the extension codeMap.
func (e *encoder) entries(m Map, sorted bool) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if !sorted && !slices.ContainsFunc(m, hasOtherKeyThanText) {
		return e.textEntries(m)
	}
	keys := make([]encodedKey, len(m))
	native, hid := true, false
	for i, entry := range m {
		var buf bytes.Buffer
		inner := newEncoder(&buf, e.depth)
		if err := inner.key(entry.Key); err != nil {
			return within(err, "key")
		}
		keys[i] = encodedKey{buf.Bytes(), entry}
		native = native && isNativeKey(buf.Bytes()[0])
		hid = hid || inner.hid
	}
	if sorted {
		slices.SortStableFunc(keys, compareKeys)
	}
	if sorted || hid { // a Map may have a key twice on purpose
		if err := checkDistinct(keys); err != nil {
			return err
		}
	}
	if !native {
		return e.nested(codeMap, func(e *encoder) error { return e.pairs(keys) })
	}
	if err := e.out.EncodeMapLen(len(keys)); err != nil {
		return err
	}
	return e.keyed(keys, nil)
}

func hasOtherKeyThanText(entry Entry) bool {
	key, isString := entry.Key.(string)
	return !isString || !utf8.ValidString(key)
}

// textEntries writes a map whose keys needn't be looked at first, such as an object of JSON.
func (e *encoder) textEntries(m Map) error {
	if err := e.out.EncodeMapLen(len(m)); err != nil {
		return err
	}
	for _, entry := range m {
		key, _ := entry.Key.(string)
		if err := e.entry(key, entry.Value); err != nil {
			return err
		}
	}
	return nil
}

func (e *encoder) pairs(keys []encodedKey) error {
	if err := e.out.EncodeArrayLen(len(keys)); err != nil {
		return err
	}
	return e.keyed(keys, func() error { return e.out.EncodeArrayLen(2) })
}

// keyed writes keys and values, each after what before writes.
func (e *encoder) keyed(keys []encodedKey, before func() error) error {
	for _, k := range keys {
		if before != nil {
			if err := before(); err != nil {
				return err
			}
		}
		e.buf.Write(k.key)
		if err := e.encode(k.entry.Value); err != nil {
			return within(err, keyText(k.entry.Key))
		}
	}
	return nil
}
