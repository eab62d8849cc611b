package values

import (
	"bytes"
	"fmt"
	"reflect"
)

// assignArray sets a slice or a Go array, nested as deep as the array has dimensions.
func assignArray(a Array, v reflect.Value) error {
	d, err := a.elements()
	if err != nil {
		return err
	}
	if len(a.Shape) == 0 || !a.listable() {
		return mismatch(a, v)
	}
	return d.rows(a.Shape, a.Data, v)
}

// rows sets v, a slice or a Go array, to the first dimension of some elements.
func (d dtype) rows(shape []int, data []byte, v reflect.Value) error {
	n, rest := shape[0], shape[1:]
	if v.Kind() == reflect.Array && v.Len() != n {
		return faultf("%d elements don't fit into %s", n, v.Type())
	}
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), n, n))
	}
	switch {
	case len(rest) == 0:
		return d.fill(data, v)
	case len(rest) == 1 && d.matrix(rest[0], data, v):
		return nil
	}
	stride := 0
	if n > 0 {
		stride = len(data) / n
	}
	for i := range n {
		if err := d.row(rest, data[i*stride:(i+1)*stride], v.Index(i)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

func (d dtype) row(shape []int, data []byte, v reflect.Value) error {
	if isSequence(v.Type()) && !readsItself(v.Type()) {
		return d.rows(shape, data, v)
	}
	return assign(Array{DType: d.name, Shape: shape, Data: bytes.Clone(data)}, v)
}

// matrix sets a slice of slices of numbers, whose rows lie in one piece of memory. It reports false if
// an element doesn't fit, and [dtype.fill] then says which element that is.
func (d dtype) matrix(columns int, data []byte, v reflect.Value) bool {
	row := v.Type().Elem()
	if row.Kind() != reflect.Slice || !isPlainNumber(row.Elem()) {
		return false
	}
	all := reflect.MakeSlice(row, v.Len()*columns, v.Len()*columns)
	if !d.copyNumbers(data, all) {
		return false
	}
	for i := range v.Len() {
		v.Index(i).Set(all.Slice3(i*columns, (i+1)*columns, (i+1)*columns))
	}
	return true
}

// fill sets all elements of a slice or of a Go array.
func (d dtype) fill(data []byte, v reflect.Value) error {
	if d.copyNumbers(data, v) {
		return nil
	}
	for i := range v.Len() {
		if err := d.assign(data[i*d.size:(i+1)*d.size], v.Index(i)); err != nil {
			return atIndex(err, i)
		}
	}
	return nil
}

// assign sets a variable to one element. NaT needs a variable that can be nil, because a zero time.Time
// is a time, too.
func (d dtype) assign(b []byte, v reflect.Value) error {
	got, err := d.value(b)
	if err != nil {
		return err
	}
	if got == nil && v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface {
		message := fmt.Sprintf("expected %s, got NaT, numpy's missing time; a pointer takes it as nil", nameOf(v.Type()))
		return &fault{message: message, missing: true}
	}
	if text, ok := got.([]byte); ok && pointedTo(v.Type()).Kind() == reflect.String {
		got = string(text)
	}
	return assign(got, v)
}

// pointedTo is what a pointer leads to, or the type itself.
func pointedTo(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer && t != t.Elem() {
		t = t.Elem()
	}
	return t
}

// element is the one element of a numpy scalar, or of an array without dimensions.
func element(got any) (dtype, []byte, bool) {
	var a Array
	switch got := got.(type) {
	case Scalar:
		a = Array{DType: got.DType, Data: got.Data}
	case Array:
		a = got
	default:
		return dtype{}, nil, false
	}
	if len(a.Shape) > 0 {
		return dtype{}, nil, false
	}
	d, err := a.elements()
	return d, a.Data, err == nil
}
