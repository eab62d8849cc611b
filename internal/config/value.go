package config

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/safetext"
)

// Values without a bound: what the words infinity and unlimited stand for.
const (
	Forever   = time.Duration(math.MaxInt64)
	Unlimited = math.MaxInt
)

// parse reads the text of a value.
func parse(kind Kind, text string) (any, error) {
	switch kind {
	case Int:
		return parseInt(text)
	case Number:
		return parseNumber(text)
	case Bytes:
		return parseBytes(text)
	case Duration:
		return parseDuration(text)
	case Bool:
		return parseBool(text)
	case Text, Choice:
		return text, plainText(text)
	case Ints:
		return parseList(text, parseInt)
	case Texts:
		return parseTexts(text)
	case Counts:
		return parseCounts(text)
	case TextMap:
		return parseVariables(text)
	case ValueMap:
		return parseArguments(text)
	}
	return nil, fmt.Errorf("the knob has the unknown kind %q", kind)
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on", "1", "y", "t", "enabled":
		return true, nil
	case "false", "no", "off", "0", "n", "f", "disabled":
		return false, nil
	}
	return false, fmt.Errorf("%q is neither true nor false", clip(text))
}

// parseList reads "a, b". An empty text is an empty list.
func parseList[T any](text string, read func(string) (T, error)) ([]T, error) {
	list := []T{}
	if strings.TrimSpace(text) == "" {
		return list, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		v, err := read(strings.TrimSpace(part))
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

// plainText refuses control characters, and quotes around the whole text. Such quotes were passed on by a
// program that doesn't remove them, and would become part of a folder's name.
func plainText(text string) error {
	why := wrongText(text)
	if why == "" && inQuotes(text) {
		why = "has quotes that belong to the value; write it without them"
	}
	if why == "" {
		return nil
	}
	return fmt.Errorf("%q %s", clip(text), why)
}

// quotes has the straight and the typographic quotation marks.
const quotes = "\"'\u201c\u201d\u201e\u2018\u2019\u201a\u00ab\u00bb"

// inQuotes reports whether a text begins and ends with a quote.
func inQuotes(text string) bool {
	text = strings.TrimSpace(text)
	first, size := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	return len(text) > size && strings.ContainsRune(quotes, first) && strings.ContainsRune(quotes, last)
}

// wrongText describes a control character in a text. It returns "" if the text has none.
func wrongText(text string) string {
	if strings.HasSuffix(text, "\r") {
		return "ends with a carriage return: it's from a file with the line ends of Windows; save that file with Unix line ends"
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' }) {
		return "has a control character"
	}
	return ""
}

// numbers returns the numbers in a value, which are then checked against the knob's range.
func numbers(v any) []float64 {
	switch v := v.(type) {
	case int:
		return []float64{float64(v)}
	case int64:
		return []float64{float64(v)}
	case float64:
		return []float64{v}
	case time.Duration:
		return []float64{float64(v)}
	case []int:
		return floats(slices.Values(v))
	case map[string]int:
		return floats(maps.Values(v))
	}
	return nil
}

func floats(ints func(func(int) bool)) []float64 {
	var all []float64
	for n := range ints {
		all = append(all, float64(n))
	}
	return all
}

// clip shortens a text for a message. It hides credentials first, because a URL that is cut can't be recognized.
func clip(s string) string {
	const most = 64
	s = safetext.HideCredentials(s)
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}

// parseTexts also reads a JSON list, whose texts may have commas.
func parseTexts(text string) ([]string, error) {
	var list []string
	if json.Unmarshal([]byte(text), &list) != nil || len(list) == 0 {
		return parseList(text, func(s string) (string, error) { return s, plainText(s) })
	}
	for _, s := range list {
		if err := plainText(s); err != nil {
			return nil, err
		}
	}
	return list, nil
}
