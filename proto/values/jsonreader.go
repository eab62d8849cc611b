package values

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxFaults is the most that an [errdefs.Faults] lists.
const maxFaults = 50

// A jsonReader reads JSON into a generated type. It goes on after a fault, so that a caller learns of all at once.
type jsonReader struct {
	isInput bool     // the rules are those of [UnmarshalInput]
	path    []string // the segments that lead to the value that is being read
	faults  errdefs.Faults

	hasUnknown bool // a fault is an unknown key
}

// span is a json.RawMessage that shares the memory of the text that json.Unmarshal has got, so no level copies its parts.
type span []byte

func (s *span) UnmarshalJSON(text []byte) error {
	*s = text
	return nil
}

// document reads a whole text. For an input, null counts as an object without keys.
func (r *jsonReader) document(text []byte, out any) {
	text = bytes.TrimSpace(text)
	if isNull(text) {
		if !r.isInput {
			return
		}
		text = []byte("{}")
	}
	r.structure(text, reflect.ValueOf(out).Elem())
}

func (r *jsonReader) firstFault() *Error {
	return &Error{Path: r.faults.List[0].Path, Message: r.faults.List[0].Detail}
}

// refuse notes a fault of the current value, or of its part at segment.
func (r *jsonReader) refuse(segment, format string, args ...any) {
	if len(r.faults.List) == maxFaults {
		r.faults.More = true
		return
	}
	fault := errdefs.Fault{Path: "$" + strings.Join(r.path, "") + segment, Detail: fmt.Sprintf(format, args...)}
	r.faults.List = append(r.faults.List, fault)
}

// unmarshal leaves a value to encoding/json, and reports whether it fits. want names what fits.
func (r *jsonReader) unmarshal(text []byte, out any, want string) bool {
	err := json.Unmarshal(text, out)
	if misfit, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		r.refuse("", "expected %s, got %.64s", want, misfit.Value)
	} else if err != nil {
		r.refuse("", "%.200s", err)
	}
	return err == nil
}

// part reads the field, item or entry at segment.
func (r *jsonReader) part(segment string, text []byte, v reflect.Value) {
	switch {
	case r.faults.More:
	case len(r.path) >= MaxDepth:
		r.refuse(segment, "nested deeper than %d", MaxDepth)
	default:
		r.path = append(r.path, segment)
		r.value(text, v)
		r.path = r.path[:len(r.path)-1]
	}
}

func (r *jsonReader) value(text []byte, v reflect.Value) {
	switch t := v.Type(); {
	case isNull(text):
		r.null(v)
	case t.Kind() == reflect.Pointer:
		r.value(text, target(v))
	case isBeyondJSON(t), t.Kind() == reflect.Interface: // Its integers stay integers.
		r.decode(text, v)
	case t == reflect.TypeFor[time.Time]() && bytes.HasSuffix(text, []byte(`]"`)): // with the name of its zone
		r.decode(slices.Concat([]byte(`{"$datetime":`), text, []byte("}")), v)
	case t == reflect.TypeFor[time.Time]() && new(NaiveTime).UnmarshalText(bytes.Trim(text, `"`)) == nil:
		r.refuse("", "the time has no zone; end it with Z, or with an offset such as +02:00")
	case v.CanComplex():
		var parts struct{ Real, Imag float64 }
		r.unmarshal(text, &parts, "a complex number")
		v.SetComplex(complex(parts.Real, parts.Imag))
	case isJSONLeaf(t), t == reflect.TypeFor[Table](), t == reflect.TypeFor[[]byte]() && text[0] == '"':
		r.unmarshal(text, v.Addr().Interface(), nameOf(t))
	case t.Kind() == reflect.Struct:
		r.structure(text, v)
	case t.Kind() == reflect.Map:
		r.mapping(text, v)
	default:
		r.sequence(text, v)
	}
}

func isNull(text []byte) bool { return string(text) == "null" }

// isBeyondJSON reports whether encoding/json would misread a type by its kind.
func isBeyondJSON(t reflect.Type) bool {
	switch t {
	case reflect.TypeFor[time.Duration](), reflect.TypeFor[Array](), reflect.TypeFor[Arrow](), reflect.TypeFor[Map]():
		return true
	}
	return false
}

// isJSONLeaf reports whether encoding/json reads a type as a whole: a scalar, or a type with a text.
func isJSONLeaf(t reflect.Type) bool {
	hasParts := t.Kind() == reflect.Struct || t.Kind() == reflect.Map || t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	return !hasParts || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func (r *jsonReader) null(v reflect.Value) {
	switch t := v.Type(); {
	case t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Pointer: // None, and not the default
		v.Set(reflect.New(t.Elem()))
	case r.isInput && !slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map}, t.Kind()): // encoding/json writes an empty container so.
		r.refuse("", "expected a value, got null")
	default:
		v.SetZero()
	}
}

// decode reads a value as [FromJSON] and [Decode] do.
func (r *jsonReader) decode(text []byte, v reflect.Value) {
	data, err := FromJSON(text)
	if err == nil {
		err = Decode(data, v.Addr().Interface())
	}
	if bad, ok := errors.AsType[*Error](err); ok {
		r.refuse("", "%s", bad.Message)
	}
}

func (r *jsonReader) sequence(text []byte, v reflect.Value) {
	if readPlainList(text, v) {
		return
	}
	var items []span
	if !r.unmarshal(text, &items, "an array") {
		return
	}
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
	} else if v.Len() != len(items) {
		r.refuse("", "expected a tuple of %d items, got %d", v.Len(), len(items))
		return
	}
	for i, item := range items {
		r.part(indexSegment(i), item, v.Index(i))
	}
}

// readPlainList reads a slice of numbers, bools or texts in one step. It reports false if an item may be wrong.
func readPlainList(text []byte, v reflect.Value) bool {
	item := v.Type().Elem()
	isPlain := item.PkgPath() == "" && (item.Kind() <= reflect.Float64 || item.Kind() == reflect.String)
	return isPlain && v.Kind() == reflect.Slice && !bytes.Contains(text, []byte("null")) && json.Unmarshal(text, v.Addr().Interface()) == nil
}

func (r *jsonReader) mapping(text []byte, v reflect.Value) {
	entries := reflect.New(reflect.MapOf(v.Type().Key(), reflect.TypeFor[span]()))
	if !r.unmarshal(text, entries.Interface(), "an object with keys of the type "+nameOf(v.Type().Key())) {
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for key, value := range entries.Elem().Seq2() {
		r.entry(value.Bytes(), v, key)
	}
}

func (r *jsonReader) entry(text []byte, m, key reflect.Value) {
	element := reflect.New(m.Type().Elem()).Elem()
	r.part(keySegment(keyText(key.Interface())), text, element)
	m.SetMapIndex(key, element)
}

func (r *jsonReader) structure(text []byte, v reflect.Value) {
	form := planOf(v.Type())
	switch {
	case form.union:
		r.option(text, v)
	case form.tuple, form.ordered && bytes.HasPrefix(text, []byte("[")):
		r.tuple(text, v, form.fields)
	default:
		r.object(text, v, form)
	}
}

func (r *jsonReader) option(text []byte, v reflect.Value) {
	var parts map[string]span
	if !r.unmarshal(text, &parts, "an object") {
		return
	}
	entries := map[string]any{}
	for key, part := range parts {
		var scalar any
		if part[0] != '{' && part[0] != '[' {
			_ = json.Unmarshal(part, &scalar) // A number that is too large is no tag.
		}
		entries[key] = scalar
	}
	v.SetZero()
	for _, f := range planOf(v.Type()).fields {
		if option := fieldAt(v, f.index); hasConstants(entries, pointedTo(option.Type())) {
			r.value(text, option)
			return
		}
	}
	r.refuse("", "the value has the tag of no option of %s", v.Type().Name())
}

// tuple reads fields by their place. Those at the end may be left out if they have defaults.
func (r *jsonReader) tuple(text []byte, v reflect.Value, fields []field) {
	var items []span
	if !r.unmarshal(text, &items, "an array") {
		return
	}
	if len(items) > len(fields) || len(items) < len(fields) && !fields[len(items)].omitZero {
		r.refuse("", "expected a tuple of %d items, got %d", len(fields), len(items))
		return
	}
	for i, item := range items {
		r.field(indexSegment(i), item, v, fields[i])
	}
}

func (r *jsonReader) object(text []byte, v reflect.Value, form *plan) {
	var entries map[string]span
	if !r.unmarshal(text, &entries, "an object") {
		return
	}
	form = planFor(entries, form)
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(entries)), func(key string) bool { return exactField(form.fields, key) >= 0 })
	for _, f := range form.fields {
		key, isGiven := keyIn(entries, f)
		miscased := slices.IndexFunc(others, func(other string) bool { return form.rest == nil && strings.EqualFold(other, f.name) })
		switch {
		case isGiven:
			r.field(keySegment(key), entries[key], v, f)
		case miscased >= 0 && r.isInput:
			r.refuse(keySegment(f.name), "write the key as %q, not as %q", f.name, others[miscased])
		case miscased >= 0:
			r.field(keySegment(others[miscased]), entries[others[miscased]], v, f)
		case r.isInput && f.required && f.constant == "":
			r.refuse(keySegment(f.name), "it's required, and missing")
		}
	}
	if form.rest != nil {
		r.rest(entries, others, v.FieldByIndex(form.rest))
	} else if r.isInput && !form.open {
		r.refuseUnknown(entries, others, form.fields)
	}
}

// refuseUnknown notes the keys that no field has. A key that stands for a missing field in another case has its fault already.
func (r *jsonReader) refuseUnknown(entries map[string]span, keys []string, fields []field) {
	for _, key := range keys {
		isMiscased := slices.ContainsFunc(fields, func(f field) bool {
			_, isGiven := keyIn(entries, f)
			return !isGiven && strings.EqualFold(key, f.name)
		})
		if !isMiscased {
			r.hasUnknown = true
			r.refuse(keySegment(key), "there's no such field")
		}
	}
}

// field reads a field of the struct v. For an optional field that can't hold None, null stands for the default.
func (r *jsonReader) field(segment string, text []byte, v reflect.Value, f field) {
	into := fieldAt(v, f.index)
	if isNull(text) && f.omitZero && into.Kind() != reflect.Pointer {
		into.SetZero()
		return
	}
	r.part(segment, text, into)
}

func (r *jsonReader) rest(entries map[string]span, keys []string, rest reflect.Value) {
	for _, key := range keys {
		if rest.IsNil() {
			rest.Set(reflect.MakeMap(rest.Type()))
		}
		r.entry(entries[key], rest, reflect.ValueOf(key))
	}
}
