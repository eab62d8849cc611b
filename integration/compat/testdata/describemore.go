// This file goes with describe.go into the program. It describes
// HTTP statuses, and the fields that commands print with -o json.
package cli

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	assembled "github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (d description) more() {
	assembled.DescribeDoors(d)
	for _, r := range errdefs.Reasons() {
		d["reason "+string(r)+" over-http"] = fmt.Sprint("status ", errdefs.HTTPStatus(errdefs.New(r, "")))
	}
	d.fields("json errors ", reflect.TypeFor[output.ErrorDocument](), nil)
	for command, documents := range jsonOutputs() {
		for _, document := range documents {
			d.fields("json snakepit "+command+" ", reflect.TypeOf(document.value), nil)
		}
	}
}

// fields describes the JSON of a type by paths such as .pools[].name. outer has the structs around
// it, which ends the description of a type that contains itself.
func (d description) fields(path string, t reflect.Type, outer []reflect.Type) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	kind := describedKind(t)
	if !strings.HasSuffix(path, " ") { // a command may print documents of several kinds
		d[path] = kind
	}
	switch {
	case kind == "a list":
		d.fields(path+"[]", t.Elem(), outer)
	case kind == "an object" && t.Kind() == reflect.Map:
		d.fields(path+".*", t.Elem(), outer)
	case kind == "an object" && !slices.Contains(outer, t):
		for _, f := range reflect.VisibleFields(t) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
				d.fields(path+"."+name, f.Type, append(outer, t))
			}
		}
	}
}

func describedKind(t reflect.Type) string {
	switch zero := reflect.Zero(t); {
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return "text"
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()), t.Kind() == reflect.Interface:
		return "any value"
	case t.Kind() == reflect.String:
		return "text"
	case t.Kind() == reflect.Bool:
		return "a boolean"
	case zero.CanInt(), zero.CanUint():
		return "an integer"
	case zero.CanFloat():
		return "a number"
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		return "a list"
	}
	return "an object"
}
