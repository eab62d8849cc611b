package values

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"time"
)

// MarshalStruct returns the JSON that a struct has on a host's HTTP port. It follows the tags named snakepit, which
// encoding/json doesn't know, and writes a time.Duration as seconds. It's for the MarshalJSON methods that
// `snakepit gen go` writes. A union without a value is null.
func MarshalStruct(v any) ([]byte, error) {
	if value := reflect.ValueOf(v); formOf(value.Type()).union && value.IsZero() {
		return []byte("null"), nil
	}
	data, err := Encode(v)
	if err != nil {
		return nil, err
	}
	return ToJSON(data)
}

// UnmarshalStruct reads what [MarshalStruct] writes into out, a pointer to a struct. As in encoding/json, unknown and
// missing fields are no error, and null changes nothing.
func UnmarshalStruct(text []byte, out any) error {
	v := reflect.ValueOf(out).Elem()
	form := formOf(v.Type())
	text = bytes.TrimSpace(text)
	switch {
	case isNull(text):
		return nil
	case form.union:
		return unionFromJSON(text, v)
	case form.ordered && bytes.HasPrefix(text, []byte("[")):
		return tupleFromJSON(text, v, form.fields)
	}
	var entries map[string]json.RawMessage
	if err := json.Unmarshal(text, &entries); err != nil {
		return fmt.Errorf("%s: %w", v.Type(), err)
	}
	for key, value := range entries {
		if err := entryFromJSON(value, v, key, entries); err != nil {
			return fmt.Errorf("%s: %w", keyText(key), err)
		}
	}
	return nil
}

func isNull(text []byte) bool { return string(text) == "null" }

func unionFromJSON(text []byte, v reflect.Value) error {
	var entries map[string]any
	if err := json.Unmarshal(text, &entries); err != nil {
		return fmt.Errorf("%s: %w", v.Type(), err)
	}
	v.SetZero()
	for _, f := range formOf(v.Type()).fields {
		if option := fieldAt(v, f.index); hasConstants(entries, pointedTo(option.Type())) {
			return valueFromJSON(text, option)
		}
	}
	return fmt.Errorf("the value has the tag of no option of %s", v.Type())
}

func tupleFromJSON(text []byte, v reflect.Value, fields []field) error {
	return itemsFromJSON(text, func(int) int { return len(fields) }, func(i int) reflect.Value { return fieldAt(v, fields[i].index) })
}

// itemsFromJSON reads an array. prepare gets its length, and returns the length that it must have.
func itemsFromJSON(text []byte, prepare func(n int) int, item func(i int) reflect.Value) error {
	var items []json.RawMessage
	if err := json.Unmarshal(text, &items); err != nil {
		return err
	}
	if want := prepare(len(items)); want != len(items) {
		return fmt.Errorf("expected a tuple of %d items, got %d", want, len(items))
	}
	for i, text := range items {
		if err := valueFromJSON(text, item(i)); err != nil {
			return fmt.Errorf("item %d: %w", i, err)
		}
	}
	return nil
}

func entryFromJSON(text []byte, v reflect.Value, key string, entries map[string]json.RawMessage) error {
	form := formOf(v.Type())
	if form.rest != nil && exactField(form.fields, key) < 0 {
		rest := v.FieldByIndex(form.rest)
		if rest.IsNil() {
			rest.Set(reflect.MakeMap(rest.Type()))
		}
		return mapEntryFromJSON(text, rest, reflect.ValueOf(key))
	}
	i := findField(form.fields, key)
	if i < 0 || (form.fields[i].name != key && entries[form.fields[i].name] != nil) { // The field's own key wins.
		return nil
	}
	return valueFromJSON(text, fieldAt(v, form.fields[i].index))
}

func mapEntryFromJSON(text []byte, m, key reflect.Value) error {
	element := reflect.New(m.Type().Elem()).Elem()
	if err := valueFromJSON(text, element); err != nil {
		return err
	}
	m.SetMapIndex(key, element)
	return nil
}

// valueFromJSON leaves all to encoding/json that it reads as Python means it.
func valueFromJSON(text []byte, v reflect.Value) error {
	t := v.Type()
	switch {
	case isNull(text) && t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Pointer: // None, and not the default
		v.Set(reflect.New(t.Elem()))
		return nil
	case isNull(text) || !hasOwnJSON(t):
		return json.Unmarshal(text, v.Addr().Interface())
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return valueFromJSON(text, v.Elem())
	case t.Kind() == reflect.Slice:
		return itemsFromJSON(text, func(n int) int { v.Set(reflect.MakeSlice(t, n, n)); return n }, v.Index)
	case t.Kind() == reflect.Array:
		return itemsFromJSON(text, func(int) int { return v.Len() }, v.Index)
	case t.Kind() == reflect.Map:
		return mapFromJSON(text, v)
	case v.CanComplex():
		var parts struct{ Real, Imag float64 }
		err := json.Unmarshal(text, &parts)
		v.SetComplex(complex(parts.Real, parts.Imag))
		return err
	}
	seconds, err := FromJSON(text)
	if err != nil {
		return err
	}
	return Decode(seconds, v.Addr().Interface())
}

func mapFromJSON(text []byte, v reflect.Value) error {
	entries := reflect.New(reflect.MapOf(v.Type().Key(), reflect.TypeFor[json.RawMessage]()))
	if err := json.Unmarshal(text, entries.Interface()); err != nil {
		return err
	}
	v.Set(reflect.MakeMap(v.Type()))
	for key, value := range entries.Elem().Seq2() {
		if err := mapEntryFromJSON(value.Bytes(), v, key); err != nil {
			return fmt.Errorf("%s: %w", keyText(key.Interface()), err)
		}
	}
	return nil
}

// hasOwnJSON reports whether t is a duration or a complex number, or a container of those without a name.
func hasOwnJSON(t reflect.Type) bool {
	for t.Name() == "" && (t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map) {
		t = t.Elem()
	}
	return t == reflect.TypeFor[time.Duration]() || t.Kind() == reflect.Complex64 || t.Kind() == reflect.Complex128
}
