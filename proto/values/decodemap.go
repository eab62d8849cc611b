package values

import (
	"reflect"
	"slices"
)

// structure reads a map into a struct.
func (d decoder) structure(v reflect.Value) error {
	form := formOf(v.Type())
	if form.union {
		return d.option(v)
	}
	if form.byNames != nil {
		entries, err := d.peekEntries()
		if err != nil {
			return err
		}
		form = formFor(entries, form)
	}
	n, err := d.mapLen()
	if err != nil {
		return err
	}
	if err := d.enter(); err != nil {
		return err
	}
	defer d.leave()
	return d.fields(v, form, n, func(int) error { return nil })
}

// fields reads n entries into a struct, and calls before ahead of each entry.
func (d decoder) fields(v reflect.Value, form *typeForm, n int, before func(int) error) error {
	fields := form.fields
	seen := make([]rank, len(fields))
	for i := range n {
		if err := before(i); err != nil {
			return err
		}
		if err := d.field(v, form, seen); err != nil {
			return err
		}
	}
	return d.missing(v.Type(), fields, seen)
}

func (d decoder) field(v reflect.Value, form *typeForm, seen []rank) error {
	fields := form.fields
	key, err := d.parser().any()
	if err != nil {
		return err
	}
	name, ok := key.(string)
	if ok && form.rest != nil && exactField(fields, name) < 0 {
		return d.restEntry(v.FieldByIndex(form.rest), name)
	}
	i := -1
	if ok {
		i = d.find(fields, name)
	}
	if i < 0 {
		if d.rules.Strict {
			return within(faultf("there's no such field"), keyText(key))
		}
		return d.skip()
	}
	given := rankOf(name, fields[i].aliases)
	if seen[i] != unseen && given > seen[i] {
		return d.skip()
	}
	if given < seen[i] { // nothing stays of what another key has given
		fieldAt(v, fields[i].index).SetZero()
	}
	seen[i] = given
	if k, _ := d.kind(); k == kindNil { // value reports an error
		d = d.forNone(fields[i])
	}
	if fields[i].quoted {
		return within(d.quoted(fieldAt(v, fields[i].index)), name)
	}
	return within(d.value(fieldAt(v, fields[i].index)), name)
}

// find is findField. By the rule Complete, a name from a tag must have the same case, since Python's x
// and X are two fields.
func (d decoder) find(fields []field, name string) int {
	i := findField(fields, name)
	if i >= 0 && d.rules.Complete && fields[i].tagged && fields[i].name != name && !slices.Contains(fields[i].aliases, name) {
		return -1
	}
	return i
}

// fieldAt finds a field, and makes the embedded pointers on the way.
func fieldAt(v reflect.Value, index []int) reflect.Value {
	for _, i := range index {
		if v.Kind() == reflect.Pointer {
			if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		}
		v = v.Field(i)
	}
	return v
}

// mapping reads a map into a Go map.
func (d decoder) mapping(v reflect.Value) error {
	n, err := d.mapLen()
	if err != nil {
		return err
	}
	if err := d.enter(); err != nil {
		return err
	}
	defer d.leave()
	v.Set(reflect.MakeMap(v.Type()))
	for range n {
		if err := d.entry(v); err != nil {
			return err
		}
	}
	return nil
}

// ordered reads a map into a Map.
func (d decoder) ordered(v reflect.Value) error {
	m, _, err := d.parser().entries()
	v.Set(reflect.ValueOf(m))
	return err
}

func (d decoder) entry(m reflect.Value) error {
	key := reflect.New(m.Type().Key()).Elem()
	element := reflect.New(m.Type().Elem()).Elem()
	if err := d.key(key); err != nil {
		return within(err, "key")
	}
	if !key.Comparable() {
		return faultf("%s can't be the key of a Go map; a values.Map takes it", key.Type())
	}
	if err := d.value(element); err != nil {
		return within(err, keyText(key.Interface()))
	}
	m.SetMapIndex(key, element)
	return nil
}

// pairs reads a codeMap into a Go map or a struct.
func (d decoder) pairs(data []byte, v reflect.Value) error {
	in := decoder{newReader(data, d.depth), d.rules}
	n, err := in.arrayLen()
	if err != nil {
		return err
	}
	if err := in.enter(); err != nil {
		return err
	}
	if v.Kind() == reflect.Struct {
		err = in.fields(v, formOf(v.Type()), n, in.pair)
	} else {
		v.Set(reflect.MakeMap(v.Type()))
		for i := 0; i < n && err == nil; i++ {
			if err = in.pair(i); err == nil {
				err = in.entry(v)
			}
		}
	}
	if err != nil {
		return err
	}
	return in.end()
}

// pair begins a pair of key and value.
func (d decoder) pair(i int) error {
	if two, err := d.arrayLen(); err != nil || two != 2 {
		return atIndex(faultf("expected a pair of key and value"), i)
	}
	return nil
}
