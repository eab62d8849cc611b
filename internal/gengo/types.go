package gengo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

const anyType = "any"

// maxNamed is how many parts a tuple or a union may have to be named after them.
const maxNamed = 3

// scalar gives the Go type for a kind without parts. A kind of a later SDK is any.
func scalar(kind string) string {
	switch kind {
	case "bool", "int", "int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "uint64", "float32", "float64", "complex64", "complex128":
		return kind
	}
	name, ok := map[string]string{
		"str": "string", "bytes": "[]byte", "float": "float64", "float16": "float32", "float128": "float64", "complex": "complex128",
		"datetime": "time.Time", "naive_datetime": "values.NaiveTime", "timedelta": "time.Duration", "date": "values.Date",
		"time": "values.Clock", "decimal": "values.Decimal", "uuid": "values.UUID",
		"array": "values.Array", "pixels": "values.Array", "table": "values.Table", "arrow": "values.Arrow",
	}[kind]
	if !ok {
		return anyType
	}
	return name
}

// typeOf gives the Go type for t, and declares what that needs. A type that has no name in Python is
// named after its place.
func (f *file) typeOf(t *tooltypes.Type, place string) string {
	t = t.Resolved()
	switch t.Kind {
	case tooltypes.List:
		return "[]" + f.item(t.Of[0], place+"Item")
	case tooltypes.Array:
		if len(t.Of) == 1 {
			return strings.Repeat("[]", max(t.Rank, 1)) + f.typeOf(t.Of[0], place)
		}
	case tooltypes.Map:
		return f.mapOf(t.Of[0], t.Of[1], place)
	case tooltypes.Tuple:
		return f.tuple(t, place)
	case tooltypes.Union:
		return f.union(t, place)
	case tooltypes.Enum:
		return f.enum(t, place)
	case tooltypes.Struct:
		return f.structure(t, place)
	}
	return f.imported(scalar(t.Kind))
}

func (f *file) imported(name string) string {
	if pkg, _, ok := strings.Cut(name, "."); ok {
		f.imports[pkg] = true
	}
	return name
}

// item is the type of a list's items. A []uint8 would travel as bytes.
func (f *file) item(t *tooltypes.Type, place string) string {
	if t.Kind == "uint8" {
		return "uint16"
	}
	return f.typeOf(t, place)
}

func (f *file) mapOf(key, value *tooltypes.Type, place string) string {
	switch {
	case key.Kind == tooltypes.Any:
		return "map[string]" + f.typeOf(value, place+"Value")
	case isKey(key):
		return "map[" + f.typeOf(key, place+"Key") + "]" + f.typeOf(value, place+"Value")
	}
	return f.imported("values.Map")
}

// isKey reports whether Go compares values of a type as Python does.
func isKey(t *tooltypes.Type) bool {
	if t.Kind == tooltypes.Tuple || t.Kind == tooltypes.Enum {
		return !slices.ContainsFunc(t.Of, func(item *tooltypes.Type) bool { return !isKey(item) })
	}
	others := []string{anyType, "[]byte", "values.Array", "values.Table", "values.Arrow"}
	return !slices.Contains(others, scalar(t.Kind))
}

func (f *file) tuple(t *tooltypes.Type, place string) string {
	if len(t.Of) == 0 {
		return "[0]any"
	}
	if areAlike(t.Of) {
		return fmt.Sprintf("[%d]%s", len(t.Of), f.item(t.Of[0], place+"Item"))
	}
	if len(t.Of) <= maxNamed { // one type then serves all tools
		place = strings.TrimPrefix(t.String(), tooltypes.Tuple) + tooltypes.Tuple
	}
	return f.declare(t, place, func(name string) string {
		var fields strings.Builder
		for i, item := range t.Of {
			fmt.Fprintf(&fields, "V%d %s `snakepit:\"item\"`\n", i, f.typeOf(item, fmt.Sprint(name, "V", i)))
		}
		return comment(fmt.Sprintf("%s is a %s.", name, t)) + fmt.Sprintf("type %s struct {\n%s}\n", name, &fields) +
			f.jsonMethods(name, f.inputs[identity(t)] != nil)
	})
}

func areAlike(types []*tooltypes.Type) bool {
	first := identity(types[0])
	return !slices.ContainsFunc(types[1:], func(t *tooltypes.Type) bool { return identity(t) != first })
}

func (f *file) union(t *tooltypes.Type, place string) string {
	options, nullable := t.Options()
	name := anyType
	switch {
	case len(options) == 0:
	case areAlike(options):
		name = f.typeOf(options[0], place)
	case areTagged(options):
		name = f.taggedUnion(options, place)
	default:
		f.declareClasses(t)
	}
	if nullable && name != anyType {
		return "*" + name
	}
	return name
}

// declareClasses declares the classes inside a type that is any in Go, so that a caller can send them.
func (f *file) declareClasses(t *tooltypes.Type) {
	if t.Resolved().Name != "" {
		f.typeOf(t, "")
		return
	}
	for _, part := range t.Of {
		f.declareClasses(part)
	}
}

// areTagged reports whether the options are structs with one key that has another constant in each.
func areTagged(options []*tooltypes.Type) bool {
	return slices.ContainsFunc(options[0].Fields, func(tag tooltypes.Field) bool {
		constants := map[string]bool{}
		for _, option := range options {
			for _, field := range option.Fields {
				if field.Key == tag.Key && constantOf(field) != "" {
					constants[constantOf(field)] = true
				}
			}
		}
		return len(constants) == len(options)
	})
}

func unionOf(options []*tooltypes.Type) *tooltypes.Type {
	union := &tooltypes.Type{Kind: tooltypes.Union, Of: options}
	if len(options) <= maxNamed {
		union.Name = strings.ReplaceAll(union.String(), "|", "or")
	}
	return union
}

func (f *file) taggedUnion(options []*tooltypes.Type, place string) string {
	union := unionOf(options)
	return f.declare(union, place, func(name string) string {
		var fields strings.Builder
		for _, option := range options {
			fmt.Fprintf(&fields, "%[1]s *%[1]s `json:\",omitzero\" snakepit:\"option\"`\n", f.typeOf(option, name+"Option"))
		}
		return fmt.Sprintf("// %[1]s is a union: exactly one of its fields is set.\ntype %[1]s struct {\n%s}\n", name, &fields) +
			f.jsonMethods(name, f.inputs[identity(union)] != nil)
	})
}
