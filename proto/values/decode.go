package values

import (
	"cmp"
	"fmt"
	"reflect"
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
	v := reflect.ValueOf(out)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return &Error{Path: "$", Message: fmt.Sprintf("can't decode into %T: it's no pointer", out)}
	}
	d, p := decoder{r, rules}, planOf(v.Type().Elem())
	if err := d.value(p, v.Elem()); err != nil {
		return final(err)
	}
	if rules.Complete {
		return final(cmp.Or(d.end(), checkMembers(p, v.Elem(), 0)))
	}
	return final(d.end())
}

// A decoder reads values into Go variables.
type decoder struct {
	*reader
	rules Rules
}

func (d decoder) parser() parser { return parser{d.reader, false} }

// value reads the next value into v, whose type has the plan p.
func (d decoder) value(p *plan, v reflect.Value) error {
	switch k := d.peek(); k { //nolint:exhaustive // the plan reads the others
	case kindInvalid:
		return d.invalid()
	case kindNil:
		d.at++
		return d.none(p, v)
	default:
		return p.decode(d, p, k, v)
	}
}

// decoderFor chooses how a type is read. Each function reads what its type is written as, and leaves any other value to
// [decoder.converted].
func decoderFor(p *plan) decodeFunc {
	switch t := p.t; {
	case t.Kind() == reflect.Pointer:
		return decoder.pointer
	case t.Kind() == reflect.Interface && t.NumMethod() == 0:
		return decoder.untyped
	case p.read != byKind:
		return decoder.self
	case t == reflect.TypeFor[Map]():
		return decoder.ordered
	case isSequence(t):
		return decoder.sequence
	case t.Kind() == reflect.Map:
		return decoder.mapping
	case t.Kind() == reflect.Struct && !isOurs(t):
		return decoder.structure
	}
	return scalarDecoder(p.t)
}

// converted reads a value of another type than the variable's, which it may still fit.
func (d decoder) converted(p *plan, k kind, v reflect.Value) error {
	if k == kindExt {
		return d.extension(p, v)
	}
	if d.atQuoted() {
		return d.textOrNumber(v)
	}
	got, err := d.parser().any()
	if err != nil {
		return err
	}
	return assign(got, v)
}

func (d decoder) untyped(_ *plan, _ kind, v reflect.Value) error {
	got, err := d.parser().any()
	if err == nil {
		v.Set(reflect.ValueOf(got))
	}
	return err
}

func (d decoder) pointer(p *plan, k kind, v reflect.Value) error {
	if d.rules.Complete && k == kindFloat64 && d.skipsGap(p.t) {
		return d.none(p, v)
	}
	if v.IsNil() {
		v.Set(reflect.New(p.elem.t))
	}
	if err := d.enter(); err != nil { // a type may be a pointer to itself
		return err
	}
	defer d.leave()
	elem := p.elem.plan()
	err := elem.decode(d, elem, k, v.Elem())
	if isMissing(err) {
		v.SetZero()
		return nil
	}
	return err
}

// isSequence reports whether t is a Go array or slice that isn't bytes.
func isSequence(t reflect.Type) bool {
	isList := t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	return isList && t.Elem().Kind() != reflect.Uint8 && t != reflect.TypeFor[Map]()
}

// sequence reads an array into a slice or a Go array.
func (d decoder) sequence(p *plan, k kind, v reflect.Value) error {
	if k != kindArray {
		return d.converted(p, k, v)
	}
	n, err := d.enterArray()
	if err != nil {
		return err
	}
	defer d.leave()
	if p.numbers != nil && d.numbers(p, v, n) {
		return nil
	}
	elem := p.elem.plan()
	return fill(p, v, n, func(_ int, element reflect.Value) error { return d.value(elem, element) })
}

// firstBytes bounds the memory of a slice before its elements are seen: nested arrays may each claim all the data that's left.
const firstBytes = 16 << 10

// fill sets n elements of a slice, or of an array that has exactly as many.
func fill(p *plan, v reflect.Value, n int, set func(int, reflect.Value) error) error {
	if v.Kind() == reflect.Slice {
		v.Set(p.empty)
	} else if v.Len() != n {
		return faultf("%d elements don't fit into %s", n, v.Type())
	}
	for i := range n {
		if i == v.Len() {
			more := min(n-i, max(3*i, 1+firstBytes/int(1+p.elem.t.Size())))
			v.Grow(more)
			v.SetLen(i + more)
		}
		if err := set(i, v.Index(i)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

// extension reads an extension. Extensions that hold a sequence or a map are read
// element by element.
func (d decoder) extension(p *plan, v reflect.Value) error {
	code, data, err := d.ext()
	if err != nil {
		return err
	}
	switch code {
	case codeTuple, codeSet, codeFrozenSet:
		if p.ordered || isSequence(p.t) {
			outer := d.descend(data)
			return d.ascend(outer, d.nested(p, v))
		}
	case codeTable:
		return d.table(data, p, v)
	case codeNDArray, codeMemoryView, codePyArray:
		if v.Kind() == reflect.Slice || v.Kind() == reflect.Array {
			return d.array(code, data, v)
		}
	case codeMap:
		if v.Kind() == reflect.Map || (v.Kind() == reflect.Struct && !isOurs(p.t)) {
			outer := d.descend(data)
			return d.ascend(outer, d.pairs(p, v))
		}
	}
	return d.wholeExtension(code, data, v)
}

func (d decoder) wholeExtension(code int8, data []byte, v reflect.Value) error {
	got, err := d.parser().extension(code, data)
	if s, ok := got.(Scalar); ok && d.rules.Complete && isSequence(v.Type()) {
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

// nested reads the array of a tuple or a set.
func (d decoder) nested(p *plan, v reflect.Value) error {
	if d.peek() != kindArray {
		return errNoArray()
	}
	return p.decode(d, p, kindArray, v)
}

func errNoArray() error { return faultf("an extension holds no array") }
