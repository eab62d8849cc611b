package tooltypes

import (
	"encoding/json"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// TextType says what a text may stand for in a query, a form, an argument of MCP or a command line.
type TextType struct {
	Text      bool     // any text is a value
	Choices   []string // these texts are values
	Number    bool     // 7, 007, +.5, 1e3
	NonFinite bool     // nan, inf, -Infinity
	JSON      bool     // any JSON
	Bool      bool     // true, yes, on, 1 and their opposites, in either case
	Null      bool     // null

	// Shorthand adds the command line's 1_000, 0x10, y, n, t, f and None. The other doors must leave these
	// as texts, because a tool's own validator may read them.
	Shorthand bool
}

// MaxDigits is Python's limit for an integer in a text.
const MaxDigits = 4300

var (
	decimal = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)
	grouped = regexp.MustCompile(`^[+-]?\d+(_\d+)+(\.\d+)?([eE][+-]?\d+)?$`)
)

// TextTypeOf returns what a text may stand for as a value of t.
func TextTypeOf(t *Type) TextType {
	var as TextType
	t.addTo(&as)
	return as
}

// Read returns the first of these that the type allows and the text spells: the text itself, a number,
// JSON, a boolean, null. If there is none, it returns the text and false, and the worker judges the text.
// JSON and most numbers are a json.RawMessage, which keeps every digit. Other numbers are a float64.
func (as TextType) Read(text string) (value any, ok bool) {
	if as.Text || slices.Contains(as.Choices, text) {
		return text, true
	}
	if number, ok := as.number(strings.TrimSpace(text)); ok {
		return number, true
	}
	if number, ok := as.nonFinite(text); ok {
		return number, true
	}
	if as.JSON && json.Valid([]byte(text)) {
		return json.RawMessage(text), true
	}
	if truth, ok := as.boolean(text); ok {
		return truth, true
	}
	if as.Null && (text == "null" || (as.Shorthand && text == "None")) {
		return nil, true
	}
	return text, false
}

func (t *Type) addTo(as *TextType) {
	switch t.Kind {
	case Union:
		for _, option := range t.Of {
			option.addTo(as)
		}
	case Enum:
		if t.Of[0].Kind != Str {
			t.Of[0].addTo(as)
			return
		}
		for _, m := range t.Members {
			as.Choices = append(as.Choices, m.Value)
		}
	case Str, Any:
		as.Text = true
	case None:
		as.Null = true
	case "bool":
		as.Bool = true
	case List, Tuple, Map, Struct, Ref, Array, Frame, "table", "arrow", "complex":
		as.JSON = true
	case Image, "bytes", "decimal", "uuid", "date", "time", "datetime", "naive_datetime": // The worker reads these from a text.
	default:
		as.Number = true
		as.NonFinite = as.NonFinite || strings.HasPrefix(t.Kind, "float")
	}
}

func (as TextType) number(text string) (_ any, ok bool) {
	if !as.Number || len(text) > MaxDigits {
		return nil, false
	}
	base := 10
	if as.Shorthand && grouped.MatchString(text) {
		text = strings.ReplaceAll(text, "_", "")
	} else if as.Shorthand && !decimal.MatchString(text) {
		base = 0 // as the prefix says
	}
	if whole, ok := new(big.Int).SetString(text, base); ok {
		return json.RawMessage(whole.String()), true
	}
	number, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || !decimal.MatchString(text):
		return nil, false
	case json.Valid([]byte(text)): // json.Marshal would write the float64 1.0 as an integer
		return json.RawMessage(text), true
	}
	return number, true
}

func (as TextType) nonFinite(text string) (_ float64, ok bool) {
	if !as.NonFinite {
		return 0, false
	}
	number, err := strconv.ParseFloat(text, 64)
	return number, err == nil && (math.IsNaN(number) || math.IsInf(number, 0))
}

func (as TextType) boolean(text string) (truth, ok bool) {
	if !as.Bool {
		return false, false
	}
	switch strings.ToLower(text) {
	case "true", "yes", "on", "1":
		return true, true
	case "false", "no", "off", "0":
		return false, true
	case "y", "t":
		return true, as.Shorthand
	case "n", "f":
		return false, as.Shorthand
	}
	return false, false
}
