package values

import (
	"encoding"
	"encoding/json"
	"reflect"
	"sync"

	"google.golang.org/protobuf/proto"
)

// A form is how a type travels.
type form int

const (
	byKind    form = iota // a struct by its fields, a number as a number
	byJSON                // as its MarshalJSON says
	byText                // as its MarshalText says
	byMessage             // a protobuf message
	byAtomic              // what a type of sync/atomic holds
	byError               // an error's text
	isHidden              // as an empty map: all that it holds is unexported
)

// formWritten returns the form in which a type is written. As in encoding/json, MarshalJSON comes
// before MarshalText, and both come before the kind. One rule is this package's own. A struct whose
// exported fields are all that it holds is written by these fields, unless it has a MarshalText itself.
// Methods of the pointer count for the value, too.
func formWritten(t reflect.Type) form {
	base, methods := t, t
	if t.Kind() == reflect.Pointer {
		base = t.Elem()
	} else {
		methods = reflect.PointerTo(t)
	}
	if isLeaf(base) || base.Kind() == reflect.Pointer || t.Kind() == reflect.Interface {
		return byKind
	}
	hasText := t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
	open := isOpen(base)
	switch {
	case methods.Implements(reflect.TypeFor[proto.Message]()):
		return byMessage
	case base.PkgPath() == "sync/atomic" && atomicValue(reflect.New(base)).IsValid():
		return byAtomic
	case (hasText || !open) && methods.Implements(reflect.TypeFor[json.Marshaler]()):
		return byJSON
	case hasText, !open && methods.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return byText
	case base.Kind() != reflect.Struct || len(fieldsOf(base)) > 0:
		return byKind
	case !hides(base) && !isLock(base): // the struct holds nothing at all
		return byKind
	case methods.Implements(reflect.TypeFor[error]()):
		return byError
	}
	return isHidden
}

// formRead returns the form in which a type is read; t isn't a pointer. A type with only an
// UnmarshalText has no form of its own, because it reads itself only where the data is text.
func formRead(t reflect.Type) form {
	methods := reflect.PointerTo(t)
	switch {
	case t == reflect.TypeFor[json.RawMessage](), t == reflect.TypeFor[json.Number]():
		return byJSON
	case isOurs(t), t.Kind() == reflect.Pointer, t.Kind() == reflect.Interface:
		return byKind
	case methods.Implements(reflect.TypeFor[proto.Message]()):
		return byMessage
	case t.PkgPath() == "sync/atomic" && atomicValue(reflect.New(t)).IsValid():
		return byAtomic
	case !methods.Implements(reflect.TypeFor[json.Unmarshaler]()):
		return byKind
	case !isOpen(t), methods.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return byJSON
	}
	return byKind
}

// isLeaf reports whether this package writes a type itself.
func isLeaf(t reflect.Type) bool { return leafEncoder(t) != nil }

// isOpen reports whether t is a struct whose exported fields are all that it holds. A struct that only
// embeds a closed type counts as that type under another name.
func isOpen(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || len(fieldsOf(t)) == 0 || hides(t) {
		return false
	}
	return t.NumField() > 1 || !t.Field(0).Anonymous || !isClosed(t.Field(0).Type)
}

// isClosed reports whether t is a struct that shows what it holds only by MarshalJSON.
func isClosed(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || !reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) {
		return false
	}
	for sf := range t.Fields() {
		if sf.IsExported() {
			return false
		}
	}
	return true
}

// hides reports whether a struct holds data in unexported fields. Locks hold none, and
// neither do fields without a size.
func hides(t reflect.Type) bool { return hidesBelow(t, 0) }

func hidesBelow(t reflect.Type, depth int) bool {
	if isLock(t) {
		return false
	}
	for sf := range t.Fields() {
		if inner, ok := embedded(sf); ok {
			if depth < maxEmbedding && hidesBelow(inner, depth+1) {
				return true
			}
			continue
		}
		if !sf.IsExported() && sf.Name != "_" && sf.Type.Size() > 0 && !isLock(sf.Type) {
			return true
		}
	}
	return false
}

// isLock reports whether a type guards values and holds none.
func isLock(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Once](), reflect.TypeFor[sync.WaitGroup]():
		return true
	}
	return false
}

// ReadsItself reports whether a type decodes its values by a method, such as UnmarshalJSON. Then
// neither its kind nor its fields tell which values it takes.
func ReadsItself(t reflect.Type) bool { return readsItself(t) }

func readsItself(t reflect.Type) bool {
	mayHaveMethods := t.PkgPath() != "" || t.Kind() == reflect.Struct
	return mayHaveMethods && planOf(t).read != byKind
}
