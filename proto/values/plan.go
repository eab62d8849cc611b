package values

import (
	"reflect"
	"sync"
	"sync/atomic"
)

// A plan says how the values of one type are written and read. Reflection fills it in once.
type plan struct {
	layout // of a struct

	t           reflect.Type
	write, read form
	encode      encodeFunc
	decode      decodeFunc
	leaf        bool // it's one of the types that this package writes
	enums       bool // it is an enum, or can hold one

	elem, key *lazyPlan     // of a pointer, a slice, an array or a map
	empty     reflect.Value // of a slice: its value without elements
	numbers   reflect.Type  // of a slice of plain numbers: the pointer to its unnamed type
	sorters   sync.Pool     // of a map: each is a *mapSorter

	fields  []field        // of a struct
	byKey   map[string]int // the index in fields for each name and alias
	omits   bool           // a field may be left out
	byNames *plan          // see planByNames
	warned  atomic.Bool    // the log has said that the type is hidden
}

// An encodeFunc writes v, whose type has the plan p.
type encodeFunc func(e *encoder, p *plan, v reflect.Value) error

// A decodeFunc reads the next value, which is of kind k and not nil, into v, whose type has the plan p.
type decodeFunc func(d decoder, p *plan, k kind, v reflect.Value) error

var plans sync.Map //nolint:gochecknoglobals // a cache from reflect.Type to *plan, as encoding/json has

func planOf(t reflect.Type) *plan {
	found, ok := plans.Load(t)
	if !ok {
		// Goroutines that meet a type at once must share one plan, or each would warn of it.
		found, _ = plans.LoadOrStore(t, newPlan(t))
	}
	p, _ := found.(*plan)
	return p
}

func newPlan(t reflect.Type) *plan {
	p := &plan{t: t, write: formWritten(t), read: formRead(t), leaf: isLeaf(t), enums: holdsEnums(t, map[reflect.Type]bool{})}
	switch t.Kind() { //nolint:exhaustive // the others have no parts
	case reflect.Pointer, reflect.Array:
		p.elem = &lazyPlan{t: t.Elem()}
	case reflect.Slice:
		p.elem, p.empty = &lazyPlan{t: t.Elem()}, reflect.MakeSlice(t, 0, 0)
		if isPlainNumber(t.Elem()) {
			p.numbers = reflect.PointerTo(reflect.SliceOf(t.Elem()))
		}
	case reflect.Map:
		p.elem, p.key = &lazyPlan{t: t.Elem()}, &lazyPlan{t: t.Key()}
	case reflect.Struct:
		p.layout = structLayout(t)
		p.setFields(fieldsOf(t))
		p.byNames = planByNames(p)
	}
	p.encode, p.decode = encoderFor(p), decoderFor(p)
	return p
}

func (p *plan) setFields(fields []field) {
	p.fields, p.byKey = fields, map[string]int{}
	for _, f := range fields {
		p.omits = p.omits || f.omitEmpty || f.omitZero || f.behindPointer
		for _, key := range append([]string{f.name}, f.aliases...) {
			if i := exactField(fields, key); i >= 0 {
				p.byKey[key] = i
			}
		}
	}
}

// A lazyPlan is the plan of a type's part. It's looked up at its first use, since a type may hold itself.
type lazyPlan struct {
	t     reflect.Type
	found atomic.Pointer[plan]
}

func (l *lazyPlan) plan() *plan {
	if p := l.found.Load(); p != nil {
		return p
	}
	return l.find()
}

func (l *lazyPlan) find() *plan {
	p := planOf(l.t)
	l.found.Store(p)
	return p
}
