package arguments

import (
	"math/big"
	"slices"

	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// interpret reads text as the first of these that is allowed and fits: a listed
// value, null, a boolean, a number, a list or an object, bytes, a string.
func interpret(text string, allowed kinds, enum []any) any {
	if isListed(text, enum) {
		return text
	}
	parsed, err := decodeJSON([]byte(text))
	fits := err == nil && (kindOfValue(parsed)&allowed != 0 || listed(parsed, enum))
	if fits {
		return asNumber(parsed, allowed)
	}
	as := tooltypes.TextType{NonFinite: allowed&(kindNumber|kindString) == kindNumber}
	if f, ok := as.Read(text); ok {
		return f
	}
	if allowed&kindBytes != 0 && allowed&kindString == 0 {
		return []byte(text)
	}
	return text
}

// isListed reports whether a text is itself one of the listed values.
func isListed(text string, enum []any) bool {
	return slices.ContainsFunc(enum, func(e any) bool { return e == any(text) })
}

// asNumber gives a whole number as a float where only floats are allowed and
// nothing is lost by it.
func asNumber(v any, allowed kinds) any {
	if i, ok := v.(int64); ok && allowed&(kindInt|kindNumber) == kindNumber && i >= -maxExact && i <= maxExact {
		return float64(i)
	}
	return v
}

// maxExact is the limit up to which a float64 holds every whole number exactly.
const maxExact = 1 << 53

func listed(v any, enum []any) bool {
	text := compact(v)
	for _, e := range enum {
		if _, isString := e.(string); !isString && compact(e) == text {
			return true
		}
	}
	return false
}

// kindOfValue is the kind of a decoded value. A whole number is an integer and,
// where only floats are allowed, a number; JSON strings are not taken for strings,
// since an argument's text is a string without any quotes.
func kindOfValue(v any) kinds {
	switch v.(type) {
	case nil:
		return kindNull
	case bool:
		return kindBool
	case int64, uint64, *big.Int:
		return kindInt | kindNumber
	case float64:
		return kindNumber
	case []any:
		return kindArray
	case map[string]any:
		return kindObject
	default:
		return 0
	}
}

func nameOf(v any) string {
	switch k := kindOfValue(v); {
	case k&kindNull != 0:
		return "null"
	case k&kindBool != 0:
		return "a boolean"
	case k&kindNumber != 0:
		return "a number"
	case k&kindArray != 0:
		return "a list"
	default:
		return "a string"
	}
}
