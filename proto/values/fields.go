package values

import (
	"encoding"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxEmbedding ends the embedding of a type in itself.
const maxEmbedding = 16

// A Field is a field of a struct as it travels.
type Field struct {
	Name     string
	Type     reflect.Type
	Required bool // [DecodeStrict] wants it
}

// FieldsOf lists the fields of a struct type in order, for example to describe it in a schema.
func FieldsOf(t reflect.Type) []Field {
	var out []Field
	for _, f := range planOf(t).fields {
		out = append(out, Field{Name: f.name, Type: f.of.t, Required: f.required})
	}
	return out
}

// A field is a Field with what encoding and decoding need.
type field struct {
	name          string
	key           []byte // name in msgpack; nil: it isn't UTF-8
	index         []int
	of            *lazyPlan
	omitEmpty     bool
	omitZero      bool
	quoted        bool     // a number or bool that travels as text
	image         bool     // an image.Image travels as its pixels
	array         bool     // slices of numbers that travel as an ndarray
	hasForm       bool     // it has a constant, or one of the three forms above
	tagged        bool     // a tag gives the name
	required      bool     // it's an argument that must be given
	behindPointer bool     // it's a field of an embedded pointer
	showsAbsence  bool     // its zero value, or an embedded pointer's, can't be taken for a value
	aliases       []string // other keys from which it's read, the preferred one first
	pythonName    string   // set in a struct in which it may be another field's key
	constant      string   // what travels for the zero value; empty: that value itself
}

// fieldsOf lists a struct's fields in order. If two fields have the same name, the less deeply
// embedded field counts.
func fieldsOf(t reflect.Type) []field {
	var out []field
	collect(t, nil, func(f field) {
		f.behindPointer = isBehindPointer(t, f.index)
		f.showsAbsence = f.behindPointer || showsAbsence(f.of.t)
		i := slices.IndexFunc(out, func(o field) bool { return o.name == f.name })
		switch {
		case i < 0:
			out = append(out, f)
		case len(f.index) < len(out[i].index):
			out[i] = f
		}
	})
	return out
}

// showsAbsence reports whether a type's zero can't be taken for a value. A nil slice or map reads as an empty one.
func showsAbsence(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface || t.Size() == 0
}

func isBehindPointer(t reflect.Type, index []int) bool {
	for _, i := range index[:len(index)-1] {
		t = t.Field(i).Type
		if t.Kind() == reflect.Pointer {
			return true
		}
	}
	return false
}

func collect(t reflect.Type, parent []int, add func(field)) {
	for i := range t.NumField() {
		sf := t.Field(i)
		name, options, skip := tagOf(sf)
		index := append(slices.Clone(parent), i)
		if skip {
			continue
		}
		if inner, ok := embedded(sf); ok && name == "" && len(index) <= maxEmbedding {
			collect(inner, index, add)
			continue
		}
		if !sf.IsExported() || isLock(sf.Type) {
			continue
		}
		add(newField(sf, index, name, options))
	}
}

func newField(sf reflect.StructField, index []int, name string, options []string) field {
	marks := marksOf(sf)
	has := func(option string) bool { return slices.Contains(options, option) || marks.Has(option) }
	f := field{
		name: name, index: index, tagged: name != "" || marks.Has("key"),
		omitEmpty: has("omitempty"), omitZero: has("omitzero"), quoted: has("string") && isQuotable(sf.Type),
		of: &lazyPlan{t: sf.Type}, constant: marks.Get("const"), array: marks.Has("array"), aliases: marks["alias"],
		image: marks.Has("image"), pythonName: marks.Get("name"),
	}
	if !f.tagged {
		f.name = sf.Name
	}
	f.key = encodedName(f.name)
	f.hasForm = f.constant != "" || f.image || f.array || f.quoted
	mayBeNil := sf.Type.Kind() == reflect.Pointer || sf.Type.Kind() == reflect.Interface
	f.required = marks.Has("required") || (!f.omitEmpty && !f.omitZero && !mayBeNil)
	return f
}

func encodedName(name string) []byte {
	if !utf8.ValidString(name) {
		return nil
	}
	return appendStr(nil, name)
}

// embedded is the struct whose fields count as the outer struct's. A pointer is
// followed only where its type is exported, because other pointers can't be filled in.
func embedded(sf reflect.StructField) (reflect.Type, bool) {
	t := sf.Type
	if !sf.Anonymous {
		return nil, false
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
		if !sf.IsExported() {
			return nil, false
		}
	}
	if t.Kind() != reflect.Struct || t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return t, false
	}
	return t, !isLeaf(t) && !isClosed(t)
}

func tagOf(sf reflect.StructField) (name string, options []string, skip bool) {
	if marks := marksOf(sf); marks.Has("key") {
		return marks.Get("key"), nil, false
	}
	tag, ok := sf.Tag.Lookup("json")
	if !ok {
		tag = sf.Tag.Get("msgpack")
	}
	if tag == "-" {
		return "", nil, true
	}
	parts := strings.Split(tag, ",")
	return parts[0], parts[1:], false
}

func exactField(fields []field, name string) int {
	i := slices.IndexFunc(fields, func(f field) bool { return f.name == name })
	if i >= 0 || name == "" {
		return i
	}
	return slices.IndexFunc(fields, func(f field) bool { return slices.Contains(f.aliases, name) })
}
