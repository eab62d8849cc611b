package values

import (
	"bytes"
	"reflect"
	"slices"
	"sync"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Encode encodes a value. A nil slice is an empty array and a nil map an empty
// map; nil pointers and interfaces are nil. Functions, channels, cycles and what
// is nested too deep are errors.
func Encode(v any) ([]byte, error) {
	first, more, err := EncodeParts(v)
	if more == nil {
		return first, err
	}
	return bytes.Join(append([][]byte{first}, more...), nil), nil
}

// EncodeParts is Encode without a copy of large bytes and arrays. The encoding is first and
// then each of more, which refer to the memory of v.
func EncodeParts(v any) (first []byte, more [][]byte, err error) {
	e := spareEncoder()
	e.inParts = true
	if err := e.encode(v); err != nil {
		return nil, nil, final(err)
	}
	parts := e.parts
	last := e.finish()
	if parts == nil {
		return last, nil, nil
	}
	return parts[0], append(parts[1:], last), nil
}

// minPart is the size from which EncodeParts doesn't copy bytes.
const minPart = 32 << 10

// An encoder writes msgpack. After an error it's of no further use.
type encoder struct {
	buf     []byte
	depth   int
	hid     bool        // it has written an opaque value
	scratch []byte      // for a string of JSON that has escapes
	members []textEntry // of the maps that stringMap is in, the innermost map's last

	inParts bool
	parts   [][]byte // what comes before buf
}

var spareEncoders = sync.Pool{New: func() any { return new(encoder) }} //nolint:gochecknoglobals // memory alone

func spareEncoder() *encoder {
	e, _ := spareEncoders.Get().(*encoder)
	return e
}

// finish returns what the buffer holds, and gives the encoder back.
func (e *encoder) finish() []byte {
	out, spare := detach(e.buf)
	if spare != nil { // Its other buffers are small too.
		*e = encoder{buf: spare, scratch: e.scratch, members: e.members}
		spareEncoders.Put(e)
	}
	return out
}

// maxSpareBuffer is the size up to which a buffer is used again.
const maxSpareBuffer = 1 << 20

// detach returns a buffer's content for a caller to keep, and an empty buffer for the next value. A large buffer is
// given away itself, and spare is nil then.
func detach(buf []byte) (content, spare []byte) {
	if cap(buf) > maxSpareBuffer {
		return buf, nil
	}
	return bytes.Clone(buf), buf[:0]
}

// raw writes bytes as they are.
func (e *encoder) raw(data []byte) {
	if !e.inParts || len(data) < minPart {
		e.buf = append(e.buf, data...)
		return
	}
	e.parts = append(e.parts, bytes.Clone(e.buf), data)
	e.buf = e.buf[:0]
}

// encoded is a value in msgpack, which is written as it is.
type encoded []byte

// encode writes a value by the plan of its type. The types that decoding into any gives need no look-up.
func (e *encoder) encode(v any) error {
	switch v := v.(type) {
	case nil:
		e.buf = append(e.buf, msgpcode.Nil)
	case bool:
		e.buf = appendBool(e.buf, v)
	case int:
		e.buf = appendInt(e.buf, int64(v))
	case int64:
		e.buf = appendInt(e.buf, v)
	case float64:
		e.buf = appendFloat64(e.buf, v)
	case encoded:
		e.buf = append(e.buf, v...)
	case plainJSON:
		s := jsonScanner{encoder: e, text: v, plain: true}
		return s.document()
	case string:
		return e.string(v)
	case quoted:
		return e.quoted(v)
	case map[string]any:
		return e.stringMap(v)
	case []any:
		return e.list(v)
	default:
		p := planOf(reflect.TypeOf(v))
		return p.encode(e, p, reflect.ValueOf(v))
	}
	return nil
}

// encoderFor chooses how a type is written.
func encoderFor(p *plan) encodeFunc {
	switch {
	case p.leaf:
		return leafEncoder(p.t)
	case p.write != byKind:
		return (*encoder).formed
	case p.t == reflect.TypeFor[map[string]any]():
		return encodeAs((*encoder).stringMap)
	case p.t == reflect.TypeFor[[]float64]():
		return encodeAs((*encoder).floats)
	}
	return kindEncoder(p.t)
}

// kindEncoder writes a type by its kind alone.
func kindEncoder(t reflect.Type) encodeFunc {
	switch t.Kind() { //nolint:exhaustive // the others are scalars, or errors
	case reflect.String:
		return func(e *encoder, _ *plan, v reflect.Value) error { return e.string(v.String()) }
	case reflect.Interface:
		return func(e *encoder, _ *plan, v reflect.Value) error { return e.encode(v.Interface()) }
	case reflect.Pointer:
		return (*encoder).pointer
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return func(e *encoder, _ *plan, v reflect.Value) error { return e.bytes(bytesOf(v)) }
		}
		return (*encoder).sequence
	case reflect.Map:
		return (*encoder).mapping
	case reflect.Struct:
		return (*encoder).structure
	}
	return (*encoder).numeric
}

// encodeAs makes an encodeFunc for the type T.
func encodeAs[T any](write func(*encoder, T) error) encodeFunc {
	return func(e *encoder, _ *plan, v reflect.Value) error {
		value, _ := reflect.TypeAssert[T](v)
		return write(e, value)
	}
}

// numeric writes a number or a bool.
func (e *encoder) numeric(_ *plan, v reflect.Value) error {
	switch v.Kind() { //nolint:exhaustive // the others are errors
	case reflect.Bool:
		e.buf = appendBool(e.buf, v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		e.buf = appendInt(e.buf, v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		e.buf = appendUint(e.buf, v.Uint())
	case reflect.Float32:
		e.buf = appendFloat32(e.buf, float32(v.Float()))
	case reflect.Float64:
		e.buf = appendFloat64(e.buf, v.Float())
	case reflect.Complex64, reflect.Complex128:
		return e.complex(v.Complex())
	default:
		return faultf("%s can't be encoded", v.Type())
	}
	return nil
}

func (e *encoder) enter() error {
	if e.depth >= MaxDepth {
		return faultf("nested deeper than %d, or in itself", MaxDepth)
	}
	e.depth++
	return nil
}

func (e *encoder) leave() { e.depth-- }

// enterArray begins an array of n values. Unless it fails, leave must follow.
func (e *encoder) enterArray(n int) error {
	e.buf = appendArrayLen(e.buf, n)
	return e.enter()
}

// pointer counts as a container, because a chain of pointers may be a circle.
func (e *encoder) pointer(p *plan, v reflect.Value) error {
	if v.IsNil() {
		return e.encode(nil)
	}
	if err := e.enter(); err != nil {
		return err
	}
	defer e.leave()
	elem := p.elem.plan()
	return elem.encode(e, elem, v.Elem())
}

func (e *encoder) list(items []any) error {
	if err := e.enterArray(len(items)); err != nil {
		return err
	}
	defer e.leave()
	for i, item := range items {
		e.buf = withRoom(e.buf)
		if err := e.encode(item); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

func (e *encoder) sequence(p *plan, v reflect.Value) error {
	n, elem := v.Len(), p.elem.plan()
	if err := e.enterArray(n); err != nil {
		return err
	}
	defer e.leave()
	for i := range n {
		e.buf = withRoom(e.buf)
		if err := elem.encode(e, elem, v.Index(i)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

func (e *encoder) floats(items []float64) error {
	if err := e.enterArray(len(items)); err != nil {
		return err
	}
	defer e.leave()
	b := slices.Grow(e.buf, widest*len(items))
	for _, f := range items {
		b = appendFloat64(b, f)
	}
	e.buf = b
	return nil
}

func bytesOf(v reflect.Value) []byte {
	if v.Kind() == reflect.Slice {
		return v.Bytes()
	}
	b := make([]byte, v.Len())
	reflect.Copy(reflect.ValueOf(b), v)
	return b
}
