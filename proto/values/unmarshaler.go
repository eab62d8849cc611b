package values

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// self reads into a type that reads itself. If its method refuses a map, the map is read as
// the type's fields, because the sender may have written those fields.
func (d decoder) self(p *plan, k kind, v reflect.Value) error {
	start := d.at
	got, err := parser{d.reader, true}.any()
	if err != nil {
		return err
	}
	err = assign(got, v)
	if err == nil || k != kindMap || len(p.fields) == 0 {
		return err
	}
	end := d.at
	d.at = start
	v.SetZero()
	if d.structure(p, k, v) == nil {
		return nil
	}
	d.at = end
	return err
}

// setNil sets v to its zero value. Like encoding/json, it passes null to an UnmarshalJSON method,
// because a type may distinguish null from an absent value.
func setNil(p *plan, v reflect.Value) {
	v.SetZero()
	if p.read != byJSON {
		return
	}
	u, ok := v.Addr().Interface().(json.Unmarshaler)
	if !ok {
		return
	}
	if err := u.UnmarshalJSON([]byte("null")); err != nil {
		v.SetZero()
	}
}

// assignSelf gives a value to a method of the variable.
func assignSelf(got any, v reflect.Value) error {
	if v.Type() == reflect.TypeFor[json.RawMessage]() {
		return assignRaw(got, v)
	}
	if v.Type() == reflect.TypeFor[json.Number]() {
		return assignNumber(got, v)
	}
	if planOf(v.Type()).read == byAtomic {
		return assignAtomic(got, v)
	}
	err := unmarshal(got, v)
	if err == nil {
		return nil
	}
	// The sender may know the type by its text or by its number.
	if done, textErr := assignText(got, v); done && textErr == nil {
		return nil
	}
	if v.Kind() <= reflect.Complex128 || v.Kind() == reflect.String {
		if assignKind(got, v) == nil {
			return nil
		}
	}
	return faultf("%v", err)
}

// unmarshal calls a variable's UnmarshalJSON, or protojson. Times without a zone are tried as
// they are, then as UTC, which is what a time.Time makes of them.
func unmarshal(got any, v reflect.Value) error {
	plain, err := appendJSON(nil, withPlainTimes(got, ""))
	if err != nil {
		return err
	}
	if err = unmarshalJSON(plain, v); err == nil {
		return nil
	}
	utc, utcErr := appendJSON(nil, withPlainTimes(got, "Z"))
	if utcErr != nil || bytes.Equal(plain, utc) || unmarshalJSON(utc, v) != nil {
		return err
	}
	return nil
}

func unmarshalJSON(text []byte, v reflect.Value) error {
	switch p := v.Addr().Interface().(type) {
	case proto.Message:
		return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, p)
	case json.Unmarshaler:
		return p.UnmarshalJSON(text)
	}
	return mismatch(json.RawMessage(text), v)
}

// assignRaw sets JSON. Bytes that are JSON already stay as they are.
func assignRaw(got any, v reflect.Value) error {
	if b, ok := got.([]byte); ok && json.Valid(b) {
		v.SetBytes(b)
		return nil
	}
	text, err := appendJSON(nil, got)
	v.SetBytes(text)
	return err
}

func assignNumber(got any, v reflect.Value) error {
	if d, b, ok := element(got); ok {
		return d.assign(b, v)
	}
	text, isText := got.(string)
	if !isText {
		g := reflect.ValueOf(got)
		if _, isNumber := wholeOf(got); !isNumber && !g.CanFloat() {
			return mismatch(got, v)
		}
		number, err := appendJSON(nil, got)
		if err != nil {
			return err
		}
		text = string(number)
	}
	if _, err := parseNumber(text); err != nil {
		return err
	}
	v.SetString(text)
	return nil
}

// assignAtomic stores what fits the type's Store.
func assignAtomic(got any, v reflect.Value) error {
	store := v.Addr().MethodByName("Store")
	held := reflect.New(store.Type().In(0)).Elem()
	if err := assign(got, held); err != nil {
		return err
	}
	store.Call([]reflect.Value{held})
	return nil
}

// withPlainTimes turns times into the text of RFC 3339, which UnmarshalJSON methods expect, and which
// has no name of a zone. Times without a zone get the given zone.
func withPlainTimes(got any, zone string) any {
	switch got := got.(type) {
	case time.Time:
		return got.Format(time.RFC3339Nano)
	case NaiveTime:
		return got.String() + zone
	case []any:
		return eachPlain(got, zone)
	case Tuple:
		return eachPlain(got, zone)
	case Map:
		out := make(Map, len(got))
		for i, entry := range got {
			out[i] = Entry{entry.Key, withPlainTimes(entry.Value, zone)}
		}
		return out
	}
	return got
}

func eachPlain(items []any, zone string) []any {
	out := make([]any, len(items))
	for i, item := range items {
		out[i] = withPlainTimes(item, zone)
	}
	return out
}

// quoted reads a field whose tag says ",string" from a text.
func (d decoder) quoted(v reflect.Value) error {
	text, err := d.string()
	if err != nil {
		return err
	}
	if b, err := strconv.ParseBool(text); err == nil && pointedTo(v.Type()).Kind() == reflect.Bool {
		return assign(b, v)
	}
	n, err := parseNumber(text)
	if err != nil {
		return err
	}
	return assign(n, v)
}

// key reads a key of a Go map, as [encoder.key] writes it.
func (d decoder) key(p *plan, v reflect.Value) error {
	if v.Kind() == reflect.Struct || p.read == byKind {
		return d.value(p, v)
	}
	got, err := d.parser().any()
	if err != nil || got == nil {
		return err
	}
	if done, err := assignText(got, v); done {
		return err
	}
	return assignKind(got, v)
}
