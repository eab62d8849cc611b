package values

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// FromJSON encodes JSON, exactly one value. Objects with one key like "$bytes"
// name a type that JSON hasn't; proto/VALUES.md lists them. An object that isn't a well-formed
// tag, such as {"$set": {"a": 1}}, is a map.
func FromJSON(text []byte) ([]byte, error) {
	v, err := parseJSON(text)
	if err != nil {
		return nil, final(err)
	}
	return Encode(v)
}

func parseJSON(text []byte) (any, error) { return jsonParser{}.parse(text) }

// parsePlainJSON reads {"$bytes": …} and its like as any other object.
func parsePlainJSON(text []byte) (any, error) { return jsonParser{plain: true}.parse(text) }

func (p jsonParser) parse(text []byte) (any, error) {
	p.in = tokensOf(text)
	v, err := p.value(0)
	if err != nil {
		return nil, err
	}
	if _, err := p.in.Token(); !errors.Is(err, io.EOF) {
		return nil, faultf("something follows after the JSON value, at byte %d", p.in.InputOffset())
	}
	return v, nil
}

// A jsonParser reads JSON token by token, so that objects keep their order.
type jsonParser struct {
	in    jsonTokens
	plain bool // names of types mean nothing
}

func (p jsonParser) value(depth int) (any, error) {
	token, err := p.token()
	if err != nil {
		return nil, err
	}
	if depth >= MaxDepth {
		if _, deeper := token.(json.Delim); deeper {
			return nil, faultf("nested deeper than %d", MaxDepth)
		}
	}
	switch token := token.(type) {
	case json.Delim:
		if token == '[' {
			return p.list(depth)
		}
		return p.object(depth)
	case json.Number:
		return parseNumber(string(token))
	}
	return token, nil
}

func (p jsonParser) token() (json.Token, error) {
	token, err := p.in.Token()
	switch {
	case errors.Is(err, io.EOF):
		return nil, faultf("the JSON ends too soon")
	case err != nil:
		return nil, faultf("byte %d: %v", p.in.InputOffset(), err)
	}
	return token, nil
}

func (p jsonParser) list(depth int) (any, error) {
	out := []any{}
	for p.in.More() {
		v, err := p.value(depth + 1)
		if err != nil {
			return nil, atIndex(err, len(out))
		}
		out = append(out, v)
	}
	_, err := p.token()
	return out, err
}

func (p jsonParser) object(depth int) (any, error) {
	out := Map{}
	for p.in.More() {
		token, err := p.token()
		if err != nil {
			return nil, err
		}
		key, _ := token.(string)
		v, err := p.value(depth + 1)
		if err != nil {
			return nil, within(err, key)
		}
		out = append(out, Entry{key, v})
	}
	if _, err := p.token(); err != nil {
		return nil, err
	}
	if p.plain {
		return out, nil
	}
	return tagged(out)
}

// tagged turns {"$uuid": …} into what it names; other objects stay.
func tagged(m Map) (any, error) {
	if len(m) != 1 {
		return m, nil
	}
	tag, _ := m[0].Key.(string)
	if !strings.HasPrefix(tag, "$") {
		return m, nil
	}
	read, known := tags()[tag]
	if !known {
		return m, nil
	}
	v, err := read(m[0].Value)
	switch {
	case err == nil:
		return v, nil
	case isDamagedTag(tag, m[0].Value):
		return nil, within(faultf("%q expects %v", tag, err), tag)
	}
	return m, nil
}

// isDamagedTag reports whether a value that a tag's reader has refused is still meant as that tag,
// such as base64 that was cut. Its sender gets an error instead of a map.
func isDamagedTag(tag string, v any) bool {
	switch v := v.(type) {
	case string:
		return tag == "$bytes" || tag == "$uuid"
	case int64, uint64, float64:
		return tag == "$bytes" || tag == "$timedelta"
	case Map:
		return tag == "$array" && slices.ContainsFunc(v, func(e Entry) bool { return e.Key == "dtype" })
	case []any:
		return tag == "$map" && !slices.ContainsFunc(v, func(item any) bool {
			_, isList := item.([]any)
			return !isList
		})
	}
	return false
}

// Errors of the readers below end the sentence `"$uuid" expects …`.
func tags() map[string]func(any) (any, error) {
	return map[string]func(any) (any, error){
		"$bytes":     func(v any) (any, error) { return fromBase64(v) },
		"$datetime":  text("a datetime like 2024-02-29T12:30:00Z", parseTime),
		"$date":      text("a date like 2024-02-29", parseDate),
		"$time":      text("a time like 12:30:00", parseClock),
		"$timedelta": fromSeconds,
		"$decimal":   text("a decimal in quotes", func(s string) (Decimal, error) { return Decimal(s), checkDecimal(s) }),
		"$uuid":      text("a uuid", parseUUID),
		"$tuple":     items(func(l []any) any { return Tuple(l) }),
		"$set":       items(func(l []any) any { return Set(l) }),
		"$frozenset": items(func(l []any) any { return FrozenSet(l) }),
		"$complex":   fromComplex,
		"$float":     text(`"NaN", "Infinity" or "-Infinity"`, func(s string) (float64, error) { return strconv.ParseFloat(s, 64) }),
		"$array":     fromArray,
		"$arrow":     fromArrow,
		"$map":       fromPairs,
		"$ext":       fromExt,
	}
}

func text[T any](want string, parse func(string) (T, error)) func(any) (any, error) {
	return func(v any) (any, error) {
		s, ok := v.(string)
		out, err := parse(s)
		if !ok || err != nil {
			return nil, errors.New(want)
		}
		return out, nil
	}
}

func items(wrap func([]any) any) func(any) (any, error) {
	return func(v any) (any, error) {
		list, ok := v.([]any)
		if !ok {
			return nil, errors.New("an array")
		}
		return wrap(list), nil
	}
}

func parseUUID(s string) (UUID, error) {
	var u UUID
	err := u.UnmarshalText([]byte(s))
	return u, err
}

func fromBase64(v any) ([]byte, error) {
	s, ok := v.(string)
	b, err := base64.StdEncoding.DecodeString(s)
	if !ok || err != nil {
		return nil, errors.New("base64 in quotes")
	}
	return b, nil
}

func fromSeconds(v any) (any, error) {
	var seconds float64
	if v == nil || assignTo(v, &seconds) != nil || math.IsNaN(seconds) || math.Abs(seconds) > math.MaxInt64/float64(time.Second)-1 {
		return nil, errors.New("a number of seconds, at most 292 years")
	}
	return time.Duration(math.Round(seconds * float64(time.Second))), nil
}

func fromComplex(v any) (any, error) {
	var parts [2]float64
	list, _ := v.([]any)
	if v == nil || slices.Contains(list, nil) || assignTo(v, &parts) != nil {
		return nil, errors.New("[real, imag]")
	}
	return complex(parts[0], parts[1]), nil
}

func fromArray(v any) (any, error) {
	m, _ := v.(Map)
	entry := func(key string) any {
		if i := slices.IndexFunc(m, func(e Entry) bool { return e.Key == key }); i >= 0 {
			return m[i].Value
		}
		return nil
	}
	var a Array
	data, err := fromBase64(entry("data"))
	if assignTo(entry("dtype"), &a.DType) != nil || assignTo(entry("shape"), &a.Shape) != nil || err != nil {
		return nil, errors.New(`{"dtype": "<f8", "shape": [2], "data": base64}`)
	}
	a.Data = data
	if _, err := a.check(); err != nil {
		return nil, err
	}
	return a, nil
}

func fromArrow(v any) (any, error) {
	b, err := fromBase64(v)
	if err != nil || !beginsArrowStream(b) {
		return nil, errors.New("an Arrow IPC stream in base64")
	}
	return Arrow{IPC: b}, nil
}

// beginsArrowStream tells an IPC stream from a word that happens to be base64. A stream begins with
// the length of its first message, which since Arrow 0.15 follows four bytes of 0xff.
func beginsArrowStream(b []byte) bool {
	b = bytes.TrimPrefix(b, []byte{0xff, 0xff, 0xff, 0xff})
	return len(b) > 4 && int64(binary.LittleEndian.Uint32(b)) <= int64(len(b)-4)
}

func fromPairs(v any) (any, error) {
	list, ok := v.([]any)
	if !ok {
		return nil, errors.New("an array of [key, value]")
	}
	m := make(Map, 0, len(list))
	for _, item := range list {
		pair, ok := item.([]any)
		if !ok || len(pair) != 2 {
			return nil, errors.New("an array of [key, value]")
		}
		m = append(m, Entry{pair[0], pair[1]})
	}
	return m, nil
}

func fromExt(v any) (any, error) {
	list, _ := v.([]any)
	if len(list) != 2 {
		return nil, errors.New("[code, base64]")
	}
	var code int8
	data, err := fromBase64(list[1])
	if list[0] == nil || assignTo(list[0], &code) != nil || err != nil {
		return nil, errors.New("[code, base64]")
	}
	return Ext{code, data}, nil
}
