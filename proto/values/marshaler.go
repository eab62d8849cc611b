package values

import (
	"encoding"
	"encoding/json"
	"reflect"

	"google.golang.org/protobuf/proto"
)

// formed writes a value in the form of its type, which isn't byKind.
func (e *encoder) formed(f form, v reflect.Value) error {
	if f == isHidden {
		return e.opaque(pointedTo(v.Type()))
	}
	if v.Kind() != reflect.Pointer { // the method may be the pointer's
		p := reflect.New(v.Type())
		p.Elem().Set(v)
		v = p
	}
	if f == byAtomic {
		return e.atomic(v)
	}
	m := v.Interface()
	if m, ok := m.(json.Marshaler); ok && f == byJSON {
		return e.marshalJSON(m)
	}
	if m, ok := m.(encoding.TextMarshaler); ok && f == byText {
		return e.marshalText(m)
	}
	if m, ok := m.(proto.Message); ok && f == byMessage {
		return e.message(m)
	}
	if err, ok := m.(error); ok && f == byError {
		return e.string(err.Error())
	}
	return faultf("%s can't be encoded", v.Type().Elem())
}

// atomic writes what a variable of a type of sync/atomic holds.
func (e *encoder) atomic(p reflect.Value) error {
	held := atomicValue(p).Interface()
	if isCode(held) && !reflect.ValueOf(held).IsNil() {
		return e.opaque(p.Type().Elem())
	}
	return e.encode(held)
}

// marshalJSON writes what a type says of itself. It's plain JSON: {"$date": …} is a
// map here.
func (e *encoder) marshalJSON(m json.Marshaler) error {
	text, err := m.MarshalJSON()
	if err != nil {
		return faultf("%v", err)
	}
	v, err := parsePlainJSON(text)
	if err != nil {
		return faultf("MarshalJSON of %T: %v", m, err)
	}
	if text, ok := v.(string); ok {
		return e.ownText(m, text)
	}
	return e.encode(v)
}

func (e *encoder) marshalText(m encoding.TextMarshaler) error {
	text, err := m.MarshalText()
	if err != nil {
		return faultf("%v", err)
	}
	return e.ownText(m, string(text))
}

// atomicValue is what a variable of a type of sync/atomic holds; it's invalid where
// the type has no Load.
func atomicValue(p reflect.Value) reflect.Value {
	load := p.MethodByName("Load")
	if !load.IsValid() {
		return reflect.Value{}
	}
	return load.Call(nil)[0]
}

// key writes a key as encoding/json does: by MarshalText, else by its kind. A Go array is
// a tuple, since Python's lists can't be keys.
func (e *encoder) key(v any) error {
	if text, ok := v.(string); ok {
		return e.string(text)
	}
	k := reflect.ValueOf(v)
	if !k.IsValid() {
		return e.encode(v)
	}
	f := formOf(k.Type())
	if f.write == byKind && !f.leaf && k.Kind() == reflect.Array && k.Type().Elem().Kind() != reflect.Uint8 {
		return e.nested(codeTuple, func(e *encoder) error { return e.keys(k) })
	}
	textValue := f.write == byText && k.Kind() != reflect.Pointer
	prefersText := f.write == byJSON || textValue
	if m, ok := v.(encoding.TextMarshaler); ok && prefersText {
		return e.keyText(m)
	}
	if f.write != byJSON {
		return e.encode(v)
	}
	if k.Kind() == reflect.Struct {
		return e.encode(v)
	}
	return e.kind(k)
}

// keyText writes a key's text. It never writes a quoted, because entries are sorted by their encoded
// keys.
func (e *encoder) keyText(m encoding.TextMarshaler) error {
	text, err := m.MarshalText()
	if err != nil {
		return faultf("%v", err)
	}
	return e.string(string(text))
}

// keys writes the elements of an array that is a key.
func (e *encoder) keys(array reflect.Value) error {
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	if err := e.out.EncodeArrayLen(array.Len()); err != nil {
		return err
	}
	for i := range array.Len() {
		if err := e.key(array.Index(i).Interface()); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

// isQuotable reports whether the tag ",string" changes how a field travels: a number or
// bool, or a pointer to one, then travels as text. Text stays as it is.
func isQuotable(t reflect.Type) bool {
	t = pointedTo(t)
	return isPlainNumber(t) && t.Kind() != reflect.Complex64 && t.Kind() != reflect.Complex128
}

// travelling is the field's value, as text where its tag wants that.
func (f field) travelling(v reflect.Value) any {
	if f.image {
		return asImages(v.Interface(), 0)
	}
	if f.array {
		return packed(v)
	}
	if !f.quoted {
		if v.Kind() == reflect.Struct && v.CanAddr() && formOf(v.Type()).write != byKind {
			return v.Addr().Interface() // not a copy, in case of an atomic
		}
		return v.Interface()
	}
	for v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return nil
		}
		v = v.Elem()
	}
	return quote(v)
}
