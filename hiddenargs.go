package snakepit

import (
	"encoding/json"
	"reflect"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// checkExported refuses arguments whose struct has fields, and exports none. The tool would run on its defaults.
func checkExported(in any) error {
	v := reflect.ValueOf(in)
	for depth := 0; (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface) && depth < maxIndirection; depth++ {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		return nil
	}
	if exports, hides := visibilityOf(v.Type(), 0); exports || !hides || encodesItself(v.Type()) {
		return nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "arguments of type %T have no exported field, so nothing of them would be sent", in)
	e.Hint = `begin the fields' names with a capital letter, and tag them like json:"dry_run"; for no arguments, pass nil`
	return e
}

// maxIndirection ends a pointer to itself, and the embedding of a type in itself.
const maxIndirection = 16

// visibilityOf reports whether a struct, with those that it embeds, has an exported field, and else whether it has any.
func visibilityOf(t reflect.Type, depth int) (exports, hides bool) {
	for i := 0; i < t.NumField() && depth < maxIndirection; i++ {
		f := t.Field(i)
		inner := f.Type
		if inner.Kind() == reflect.Pointer && f.IsExported() { // An unexported pointer isn't followed.
			inner = inner.Elem()
		}
		shown, hidden := f.IsExported(), f.Name != "_"
		if f.Anonymous && inner.Kind() == reflect.Struct && f.Tag.Get("json") == "" {
			shown, hidden = visibilityOf(inner, depth+1)
		}
		if shown {
			return true, false
		}
		hides = hides || hidden
	}
	return false, hides
}

func encodesItself(t reflect.Type) bool {
	methods := reflect.PointerTo(t)
	return methods.Implements(reflect.TypeFor[json.Marshaler]()) || methods.Implements(reflect.TypeFor[proto.Message]()) || t.PkgPath() == "sync/atomic"
}
