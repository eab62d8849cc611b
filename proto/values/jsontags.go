package values

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"
)

// resolveTag replaces the map at start, which is the last value written and has one entry, by what its key names. Other maps stay.
func (e *encoder) resolveTag(start int) error {
	in := reader{source: source{data: e.buf, at: start + 1}}
	key, _ := in.bytes() // It has just been written.
	if len(key) == 0 || key[0] != '$' {
		return nil
	}
	tag, value := string(key), e.buf[in.at:]
	if code := collectionCode(tag); code != 0 && in.peek() == kindArray {
		var head [maxHead]byte
		e.buf = setHead(e.buf, start, in.at-start, appendExtHead(head[:0], code, len(value)))
		return nil
	}
	v, isTag, err := readTag(tag, value)
	if !isTag {
		return err
	}
	e.buf = e.buf[:start]
	return e.encode(v)
}

// collectionCode returns the extension of a tag whose value is an array, or zero.
func collectionCode(tag string) int8 {
	switch tag {
	case "$tuple":
		return codeTuple
	case "$set":
		return codeSet
	case "$frozenset":
		return codeFrozenSet
	}
	return 0
}

// readTag returns what a tag and its encoded value name. It reports false if they are an entry of a map, or damaged.
func readTag(tag string, value []byte) (_ any, isTag bool, _ error) {
	read := tagReader(tag)
	if read == nil {
		return nil, false, nil
	}
	given := tagValue(tag, value)
	v, err := read(given)
	if err != nil && isDamagedTag(tag, given) {
		return nil, false, within(faultf("%q expects %v", tag, err), tag)
	}
	return v, err == nil, nil
}

// tagValue parses the two levels of a value that a tag's reader looks at, so nested tags aren't parsed again for each level. It's
// nil for a value with more levels, except that the keys and values of $map stay encoded.
func tagValue(tag string, value []byte) any {
	const levels = 2
	if tag == "$map" {
		return outline(newReader(bytes.Clone(value), 0), levels)
	}
	v, err := parser{newReader(value, MaxDepth-levels), true}.any()
	if err == nil {
		return v
	}
	if kinds[value[0]] == kindMap && bytes.Contains(value, appendStr(nil, "dtype")) {
		return Map{{Key: "dtype"}} // A damaged array may have its elements as lists.
	}
	return nil
}

// outline reads some levels of arrays from well-formed data, and leaves all else encoded.
func outline(r *reader, levels int) any {
	start := r.at
	if levels == 0 || r.peek() != kindArray {
		_ = r.skip()
		return encoded(r.data[start:r.at])
	}
	n, _ := r.arrayLen()
	items := make([]any, n)
	for i := range items {
		items[i] = outline(r, levels-1)
	}
	return items
}

// isDamagedTag reports whether a value that a tag's reader has refused is still meant as that tag,
// such as base64 that was cut. Its sender gets an error instead of a map.
func isDamagedTag(tag string, v any) bool {
	switch v := v.(type) {
	case string:
		return tag == "$bytes" || tag == "$uuid"
	case int64, float64:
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

// tagReader returns the function that reads a tag's value, or nil. Its errors end the sentence `"$uuid" expects …`.
func tagReader(tag string) func(any) (any, error) {
	switch tag {
	case "$bytes":
		return func(v any) (any, error) { return fromBase64(v) }
	case "$datetime":
		return text("a datetime like 2024-02-29T12:30:00Z", parseTime)
	case "$date":
		return text("a date like 2024-02-29", parseDate)
	case "$time":
		return text("a time like 12:30:00", parseClock)
	case "$timedelta":
		return fromSeconds
	case "$decimal":
		return text("a decimal in quotes", func(s []byte) (Decimal, error) { return Decimal(s), checkDecimal(string(s)) })
	case "$uuid":
		return text("a uuid", parseUUID)
	case "$complex":
		return fromComplex
	case "$float":
		return text(`"NaN", "Infinity" or "-Infinity"`, func(s []byte) (float64, error) { return strconv.ParseFloat(string(s), 64) })
	case "$array":
		return fromArray
	case "$arrow":
		return fromArrow
	case "$map":
		return fromPairs
	case "$ext":
		return fromExt
	}
	return nil
}

func text[T any](want string, parse func([]byte) (T, error)) func(any) (any, error) {
	return func(v any) (any, error) {
		s, ok := v.(string)
		out, err := parse([]byte(s))
		if !ok || err != nil {
			return nil, errors.New(want)
		}
		return out, nil
	}
}

func parseUUID(text []byte) (UUID, error) {
	var u UUID
	err := u.UnmarshalText(text)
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
