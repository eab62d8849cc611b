package values

import (
	"encoding"
	"encoding/json"
	"reflect"

	"google.golang.org/protobuf/proto"
)

// formed writes a value in the form of its type, which isn't byKind.
func (e *encoder) formed(p *plan, v reflect.Value) error {
	f := p.write
	if v.Kind() == reflect.Pointer && v.IsNil() {
		return e.encode(nil)
	}
	if f == isHidden {
		return e.opaque(pointedTo(v.Type()))
	}
	v = pointerTo(v) // the method may be the pointer's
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

// pointerTo returns a pointer as it is, and else the address of v or of a copy.
func pointerTo(v reflect.Value) reflect.Value {
	switch {
	case v.Kind() == reflect.Pointer:
		return v
	case v.CanAddr():
		return v.Addr()
	}
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	return p
}

// atomic writes what a variable of a type of sync/atomic holds.
func (e *encoder) atomic(p reflect.Value) error {
	held := atomicValue(p).Interface()
	if isCode(held) && !reflect.ValueOf(held).IsNil() {
		return e.opaque(p.Type().Elem())
	}
	return e.encode(held)
}

// plainJSON is a text of JSON in which {"$date": …} is a map.
type plainJSON []byte

// marshalJSON writes what a type says of itself. It's plain JSON: {"$date": …} is a
// map here.
func (e *encoder) marshalJSON(m json.Marshaler) error {
	text, err := m.MarshalJSON()
	if err != nil {
		return faultf("%v", err)
	}
	start := len(e.buf)
	if err := e.encode(plainJSON(text)); err != nil {
		return faultf("MarshalJSON of %T: %v", m, err)
	}
	if kinds[e.buf[start]] != kindString {
		return nil
	}
	own, _ := newReader(e.buf[start:], 0).string() // It has just been written.
	e.buf = e.buf[:start]
	return e.ownText(m, own)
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
	f := planOf(k.Type())
	if f.write == byKind && !f.leaf && k.Kind() == reflect.Array && k.Type().Elem().Kind() != reflect.Uint8 {
		return e.nested(codeTuple, func() error { return e.keys(k) })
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
	return kindEncoder(f.t)(e, f, k)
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
	if err := e.enterArray(array.Len()); err != nil {
		return err
	}
	defer e.leave()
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
