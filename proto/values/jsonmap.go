package values

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

func appendMap(b []byte, m Map) ([]byte, error) {
	names, ok := jsonKeys(len(m), func(i int) any { return m[i].Key })
	if !ok {
		return appendPairs(b, m)
	}
	return appendMembers(b, names, func(b []byte, i int) ([]byte, error) { return appendJSON(b, m[i].Value) })
}

func appendMembers(b []byte, names []string, value func([]byte, int) ([]byte, error)) (_ []byte, err error) {
	b = append(b, '{')
	for i, name := range names {
		if i > 0 {
			b = append(withRoom(b), ',')
		}
		if b, err = value(append(appendString(b, name), ':'), i); err != nil {
			return nil, within(err, name)
		}
	}
	return append(b, '}'), nil
}

// jsonKeys are the names that a map's n keys have in an object. It reports false where a key has no
// name. It also does so where two keys have the same name, because most readers would keep only one
// of them.
func jsonKeys(n int, key func(int) any) ([]string, bool) {
	keys := make([]string, n)
	for i := range keys {
		name, ok := jsonName(key(i))
		if !ok {
			return nil, false
		}
		keys[i] = name
	}
	return keys, !repeats(keys)
}

// jsonName is jsonKey as a reader gets it.
func jsonName(key any) (string, bool) {
	text, ok := jsonKey(key)
	if !utf8.ValidString(text) {
		text = string([]rune(text))
	}
	return text, ok
}

// repeats reports whether a text occurs twice.
func repeats(texts []string) bool {
	if len(texts) <= 8 {
		for i, text := range texts {
			if slices.Contains(texts[:i], text) {
				return true
			}
		}
		return false
	}
	seen := make(map[string]struct{}, len(texts))
	for _, text := range texts {
		seen[text] = struct{}{}
	}
	return len(seen) < len(texts)
}

// jsonKey is a scalar key's JSON text, without quotes.
func jsonKey(key any) (string, bool) {
	switch key := key.(type) {
	case string:
		return key, true
	case Scalar:
		if text, ok := key.Value().(string); ok {
			return text, true
		}
	case nil, bool, int64, uint64, float32, float64, time.Time, Clock, time.Duration:
	default:
		text, ok := textOf(key)
		return text, ok
	}
	b, err := appendJSON(nil, key)
	isObject := len(b) > 0 && b[0] == '{'
	return strings.Trim(string(b), `"`), err == nil && !isObject
}

func appendPairs(b []byte, m Map) ([]byte, error) {
	pairs := make([]any, len(m))
	for i, entry := range m {
		pairs[i] = []any{entry.Key, entry.Value}
	}
	return appendTagged(b, "$map", pairs)
}

func appendTagged(b []byte, tag string, v any) ([]byte, error) {
	return appendMap(b, Map{{tag, v}})
}
