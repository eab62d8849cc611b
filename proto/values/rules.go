package values

import (
	"math"
	"reflect"
	"strings"
	"sync"
)

// Rules say how closely a value must fit its variable. The zero value is the rule for results: a field may be missing
// only if it's a pointer or an interface, or is marked omitempty or omitzero. nil fits those, and also a slice and a map.
type Rules struct {
	Owned  bool // the caller gives the data away, as to [DecodeOwned]
	Zeros  bool // nil and a missing field leave any variable zero, as for [Decode]; Strict and Complete go before it
	Strict bool // an unknown or a missing field is an error, as for [DecodeStrict]
	// Complete refuses what would leave a variable zero without a value: a missing field, and nil for
	// a variable that is neither a pointer nor an interface. An array must have the variable's rank. A
	// string or an int with a method IsMember() bool must pass it.
	Complete bool
}

// Decode is [Decode] by these rules.
func (r Rules) Decode(data []byte, out any) error {
	in, _ := spareReaders.Get().(*reader)
	in.source = source{data: data, owned: r.Owned}
	err := decodeInto(in, out, r)
	if cap(in.entries) <= firstCap {
		*in = reader{entries: in.entries}
		spareReaders.Put(in)
	}
	return err
}

var spareReaders = sync.Pool{New: func() any { return new(reader) }} //nolint:gochecknoglobals // memory alone

// waysToZero ends the message about a value that would leave a variable zero.
const waysToZero = "; if it may be absent, use a pointer or omitempty in Go, or pass the option snakepit.AllowZeros"

// none sets a variable to nil.
func (d decoder) none(p *plan, v reflect.Value) error {
	setNil(p, v)
	switch t := p.t; {
	case t.Kind() == reflect.Interface, p.read != byKind, t.PkgPath() == "database/sql":
	case t.Kind() == reflect.Pointer:
		if d.rules.Complete && t.Elem().Kind() == reflect.Pointer { // the outer pointer says that the value is there
			v.Set(reflect.New(t.Elem()))
		}
	case d.rules.Complete:
		return faultf("expected %s, got None; if the value may be None, its hint needs `| None` and Go a pointer", nameOf(t))
	case d.rules.Zeros, takesNone(t):
	case d.rules.Strict:
		return faultf("expected %s, got None; send a value, or let the Go tool take a pointer", nameOf(t))
	default:
		return faultf("expected %s, got None"+waysToZero, nameOf(t))
	}
	return nil
}

// takesNone reports whether a type's zero stands for nil. That of struct{} is its only value.
func takesNone(t reflect.Type) bool {
	return t.Kind() == reflect.Slice || t.Kind() == reflect.Map || t.Size() == 0
}

// forNone returns the decoder for a value that is nil. f is its field, if it has one.
func (d decoder) forNone(f *field) decoder {
	d.rules.Zeros = d.rules.Zeros || (f != nil && (f.omitEmpty || f.omitZero))
	return d
}

// missing refuses a struct that lacks a field which the rules want.
func (d decoder) missing(fields []field, seen []rank) error {
	isExact := d.rules.Strict || d.rules.Complete
	if d.rules.Zeros && !isExact {
		return nil
	}
	for i, given := range seen {
		switch f := &fields[i]; {
		case given != unseen || !f.required:
		case isExact:
			return within(faultf("it's missing"), f.name)
		case !f.showsAbsence:
			return within(faultf("it's missing"+waysToZero), f.name)
		}
	}
	return nil
}

// skipsGap reads a NaN, as pandas has for a gap, if the pointer's type has no such value.
func (d decoder) skipsGap(pointer reflect.Type) bool {
	to := pointedTo(pointer).Kind()
	f, size := floatAt(d.data[d.at:])
	if !math.IsNaN(f) || (to > reflect.Uint64 && to != reflect.String) {
		return false
	}
	d.at += size
	return true
}

// checkRank refuses an array that has other dimensions than a variable of type t, also an empty array.
func checkRank(a Array, t reflect.Type) error {
	d, err := a.check()
	if err != nil {
		return err
	}
	rank, element := 0, t
	for (element.Kind() == reflect.Slice || element.Kind() == reflect.Array) && rank <= MaxDepth && !readsItself(element) {
		rank, element = rank+1, element.Elem()
	}
	if d.kind == 'S' && element.Kind() == reflect.Uint8 {
		rank-- // each element is a []byte
	}
	element = pointedTo(element)
	mayTakeRows := element.Kind() == reflect.Interface || element.Kind() == reflect.Slice || element == reflect.TypeFor[Array]() || readsItself(element)
	isEmptyList := len(a.Shape) == 1 && a.Shape[0] == 0 // np.array([]) stands for no rows
	if rank == len(a.Shape) || isEmptyList || mayTakeRows {
		return nil
	}
	if len(a.Shape) == 0 {
		return faultf("a single element doesn't fit into %s; write the hint np.%s, or for a whole batch np.ndarray[tuple[int], np.dtype[np.%[2]s]] or "+
			"Annotated[torch.Tensor, dtype, tuple[int]], and run `snakepit gen go` again", t, numpyName(element))
	}
	shape := "int" + strings.Repeat(", int", min(len(a.Shape), MaxDepth)-1)
	return faultf("%s doesn't fit into %s; write the shape in the hint, as in np.ndarray[tuple[%[3]s], np.dtype[np.%[4]s]] or "+
		"Annotated[torch.Tensor, dtype, tuple[%[3]s]] (the array of a whole batch has one more int), and run `snakepit gen go` again",
		describe(a), t, shape, numpyName(element))
}

// numpyName is numpy's class for elements of a Go type.
func numpyName(t reflect.Type) string {
	switch t.String() {
	case "string":
		return "str_"
	case "bool", "int":
		return t.String() + "_"
	case "time.Time":
		return "datetime64"
	case "time.Duration":
		return "timedelta64"
	}
	return t.Kind().String()
}
