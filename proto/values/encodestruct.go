package values

import (
	"reflect"
	"slices"
	"unicode/utf8"
)

func (e *encoder) structure(p *plan, v reflect.Value) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	switch {
	case p.tuple:
		return e.nested(codeTuple, func() error { return e.items(p, v) })
	case p.union:
		return e.option(p, v)
	case p.rest != nil:
		return e.withRest(p, v)
	}
	e.buf = appendMapLen(e.buf, p.countIn(v))
	return e.fields(p, v)
}

// countIn returns how many fields of a struct travel.
func (p *plan) countIn(v reflect.Value) (n int) {
	if !p.omits {
		return len(p.fields)
	}
	for i := range p.fields {
		if _, ok := p.fields[i].in(v); ok {
			n++
		}
	}
	return n
}

// in returns the field of the struct v, and reports whether it travels.
func (f *field) in(v reflect.Value) (reflect.Value, bool) {
	if f.behindPointer {
		if _, err := v.FieldByIndexErr(f.index); err != nil {
			return v, false
		}
	}
	for _, i := range f.index {
		if v.Kind() == reflect.Pointer {
			v = v.Elem()
		}
		v = v.Field(i)
	}
	return v, (!f.omitEmpty || !isEmpty(v)) && (!f.omitZero || !v.IsZero())
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() { //nolint:exhaustive // structs are never empty, as in encoding/json
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Pointer:
		return v.IsNil()
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

func (e *encoder) fields(p *plan, v reflect.Value) error {
	for i := range p.fields {
		f := &p.fields[i]
		value, ok := f.in(v)
		if !ok {
			continue
		}
		if f.key == nil {
			return errFieldName(f.name)
		}
		e.buf = append(e.buf, f.key...)
		if err := e.field(f, value); err != nil {
			return within(err, f.name)
		}
	}
	return nil
}

func errFieldName(name string) error { return faultf("the name of the field %q isn't UTF-8", name) }

// field writes a field's value.
func (e *encoder) field(f *field, v reflect.Value) error {
	if f.hasForm {
		return e.taggedField(f, v)
	}
	p := f.of.plan()
	return p.encode(e, p, v)
}

// taggedField writes a value in the form that its field's tags give.
func (e *encoder) taggedField(f *field, v reflect.Value) error {
	switch {
	case f.constant != "" && v.IsZero():
		return e.string(f.constant)
	case f.image:
		return e.encode(asImages(v.Interface(), 0))
	case f.array:
		return e.encode(packed(v))
	case f.quoted:
		return e.quotedField(v)
	}
	p := f.of.plan()
	return p.encode(e, p, v)
}

func (e *encoder) quotedField(v reflect.Value) error {
	for v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return e.encode(nil)
		}
		v = v.Elem()
	}
	return e.quoted(quote(v))
}

// items writes the fields of a struct that is a tuple.
func (e *encoder) items(p *plan, v reflect.Value) error {
	if err := e.enterArray(p.countIn(v)); err != nil {
		return err
	}
	defer e.leave()
	for i := range p.fields {
		if value, ok := p.fields[i].in(v); ok {
			if err := e.field(&p.fields[i], value); err != nil {
				return atIndex(err, i)
			}
		}
	}
	return nil
}

// option writes the one field of a union that is set.
func (e *encoder) option(p *plan, v reflect.Value) error {
	n := p.countIn(v)
	for i := range p.fields {
		if value, ok := p.fields[i].in(v); ok && n == 1 {
			return e.field(&p.fields[i], value)
		}
	}
	return faultf("%d fields of the union %s are set; set exactly one", n, p.t)
}

// restKeys returns the sorted keys of a struct's map for other keys.
func (p *plan) restKeys(v reflect.Value) ([]string, error) {
	var keys []string
	for it := v.FieldByIndex(p.rest).MapRange(); it.Next(); {
		keys = append(keys, it.Key().String())
	}
	slices.Sort(keys)
	for _, key := range keys {
		if _, isTaken := p.byKey[key]; isTaken {
			return nil, within(faultf("%s has a field for this key; set that field", p.t), key)
		}
	}
	return keys, nil
}

// withRest writes a struct's fields, and then the entries of its map for other keys.
func (e *encoder) withRest(p *plan, v reflect.Value) error {
	keys, err := p.restKeys(v)
	if err != nil {
		return err
	}
	e.buf = appendMapLen(e.buf, p.countIn(v)+len(keys))
	if err := e.fields(p, v); err != nil {
		return err
	}
	for _, key := range keys {
		if !utf8.ValidString(key) {
			return errFieldName(key)
		}
		if err := e.entry(key, v.FieldByIndex(p.rest).MapIndex(reflect.ValueOf(key)).Interface()); err != nil {
			return err
		}
	}
	return nil
}
