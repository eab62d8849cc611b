package values

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"

	"github.com/vmihailenco/msgpack/v5"
)

// Decode decodes data, exactly one value, into out, a pointer. proto/VALUES.md
// says what fits where; what doesn't is an error with the path. On an error, out
// may be partly filled in. As in encoding/json, nil and a missing field leave a variable zero; [Rules] refuses that.
func Decode(data []byte, out any) error { return Rules{Zeros: true}.Decode(data, out) }

// DecodeOwned is Decode for data that the caller gives away. Bytes that make up most of data aren't
// copied.
func DecodeOwned(data []byte, out any) error {
	return Rules{Owned: true, Zeros: true}.Decode(data, out)
}

// DecodeStrict is Decode for arguments: a field that a struct doesn't have is an
// error, and so is a missing field, unless it's a pointer, an interface, or marked omitempty
// or omitzero. nil fits as by the zero value of [Rules].
func DecodeStrict(data []byte, out any) error { return Rules{Strict: true}.Decode(data, out) }

func decodeInto(r *reader, out any, rules Rules) error {
	defer msgpack.PutDecoder(r.in)
	v := reflect.ValueOf(out)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return &Error{Path: "$", Message: fmt.Sprintf("can't decode into %T: it's no pointer", out)}
	}
	d := decoder{r, rules}
	if err := d.value(v.Elem()); err != nil {
		return final(err)
	}
	if rules.Complete {
		return final(cmp.Or(d.end(), checkMembers(v.Elem(), 0)))
	}
	return final(d.end())
}

// A decoder reads values into Go variables.
type decoder struct {
	*reader
	rules Rules
}

func (d decoder) parser() parser { return parser{d.reader, false} }

func (d decoder) value(v reflect.Value) error {
	k, err := d.kind()
	if err != nil {
		return err
	}
	if k == kindNil {
		if _, err := d.number(k); err != nil {
			return err
		}
		return d.none(v)
	}
	if v.Kind() == reflect.Pointer {
		return d.pointer(v)
	}
	if v.Kind() == reflect.Interface && v.NumMethod() == 0 {
		got, err := d.parser().any()
		if err != nil {
			return err
		}
		return assign(got, v)
	}
	if done, err := d.plain(k, v); done {
		return err
	}
	if readsItself(v.Type()) {
		return d.self(k, v)
	}
	switch k {
	case kindArray:
		if isSequence(v) || isTuple(v) {
			return d.sequence(v)
		}
	case kindMap:
		if v.Kind() == reflect.Struct && !isOurs(v.Type()) {
			return d.structure(v)
		}
		if v.Kind() == reflect.Map {
			return d.mapping(v)
		}
		if v.Type() == reflect.TypeFor[Map]() {
			return d.ordered(v)
		}
	case kindExt:
		return d.extension(v)
	case kindString:
		if d.atQuoted() {
			return d.textOrNumber(v)
		}
	case kindInvalid, kindNil, kindBool, kindInt, kindUint, kindFloat32, kindFloat64, kindBytes:
	}
	got, err := d.parser().any()
	if err != nil {
		return err
	}
	return assign(got, v)
}

// plain reads what fits a variable of a predeclared type as it is, without a
// detour. It reports false if the value needs the general path.
func (d decoder) plain(k kind, v reflect.Value) (done bool, err error) {
	switch {
	case v.Type().PkgPath() != "":
		return false, nil
	case k == kindFloat64 && v.Kind() == reflect.Float64:
		f, err := d.in.DecodeFloat64()
		v.SetFloat(f)
		return true, short(err)
	case k == kindInt && v.CanInt():
		n, err := d.in.DecodeInt64()
		if err == nil && v.OverflowInt(n) {
			return true, assignInt(n, v)
		}
		v.SetInt(n)
		return true, short(err)
	case k == kindBytes && v.Type() == reflect.TypeFor[[]byte]():
		b, err := d.bytes()
		v.SetBytes(d.keep(b))
		return true, err
	case k == kindString && v.Kind() == reflect.String:
		s, err := d.string()
		v.SetString(s)
		return true, err
	}
	return false, nil
}

func (d decoder) pointer(v reflect.Value) error {
	if d.rules.Complete && d.skipsGap(v.Type()) {
		return d.none(v)
	}
	if v.IsNil() {
		v.Set(reflect.New(v.Type().Elem()))
	}
	if err := d.enter(); err != nil { // a type may be a pointer to itself
		return err
	}
	defer d.leave()
	err := d.value(v.Elem())
	if isMissing(err) {
		v.SetZero()
		return nil
	}
	return err
}

// isSequence reports whether v is a Go array or slice that isn't bytes.
func isSequence(v reflect.Value) bool {
	isList := v.Kind() == reflect.Slice || v.Kind() == reflect.Array
	return isList && v.Type().Elem().Kind() != reflect.Uint8 && v.Type() != reflect.TypeFor[Map]()
}

func (d decoder) sequence(v reflect.Value) error {
	n, err := d.arrayLen()
	if err != nil {
		return err
	}
	if err := d.enter(); err != nil {
		return err
	}
	defer d.leave()
	if v.Kind() == reflect.Struct {
		return d.items(v, n)
	}
	if d.numbers(v, n) {
		return nil
	}
	return fill(v, n, func(_ int, element reflect.Value) error { return d.value(element) })
}

// fill sets n elements of a slice, or of an array that has exactly as many.
func fill(v reflect.Value, n int, set func(int, reflect.Value) error) error {
	if v.Kind() == reflect.Array {
		if v.Len() != n {
			return faultf("%d elements don't fit into %s", n, v.Type())
		}
	} else {
		v.Set(reflect.MakeSlice(v.Type(), 0, min(n, firstCap)))
	}
	for i := range n {
		if v.Kind() == reflect.Slice {
			v.Grow(1)
			v.SetLen(i + 1)
			v.Index(i).SetZero()
		}
		if err := set(i, v.Index(i)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

// extension reads an extension. Extensions that hold a sequence or a map are read
// element by element.
func (d decoder) extension(v reflect.Value) error {
	code, data, err := d.ext()
	if err != nil {
		return err
	}
	switch code {
	case codeTuple, codeSet, codeFrozenSet:
		if isSequence(v) || isTuple(v) {
			return d.nested(data, v)
		}
	case codeTable:
		return d.table(data, v)
	case codeNDArray, codeMemoryView, codePyArray:
		if v.Kind() == reflect.Slice || v.Kind() == reflect.Array {
			return d.array(code, data, v)
		}
	case codeMap:
		isUsersStruct := v.Kind() == reflect.Struct && !isOurs(v.Type())
		if v.Kind() == reflect.Map || isUsersStruct {
			return d.pairs(data, v)
		}
		if v.Type() == reflect.TypeFor[Map]() {
			m, _, err := d.parser().pairList(data)
			v.Set(reflect.ValueOf(m))
			return err
		}
	}
	got, err := d.parser().extension(code, data)
	if s, ok := got.(Scalar); ok && d.rules.Complete && isSequence(v) {
		err = checkRank(Array{DType: s.DType, Data: s.Data}, v.Type())
	}
	if err != nil {
		return err
	}
	return assign(got, v)
}

func (d decoder) array(code int8, data []byte, v reflect.Value) error {
	a, err := arrayView(code, data)
	if err == nil && d.rules.Complete {
		err = checkRank(a, v.Type())
	}
	if err != nil {
		return err
	}
	return assign(a, v)
}

func (d decoder) nested(data []byte, v reflect.Value) error {
	in := decoder{newReader(data, d.depth), d.rules}
	if k, err := in.kind(); err != nil || k != kindArray {
		return faultf("an extension holds no array")
	}
	return errors.Join(in.sequence(v), in.end())
}
