package arguments

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strings"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// spelled reads a text that isn't JSON of an allowed kind as people write such values:
// yes, 1_000, 1,2. Where a string is allowed the text stays a string, and only times are
// brought into their standard form. A text that could mean two things is an error.
func (a Argument) spelled(text string, s Schema, allowed kinds) (any, error) {
	if allowed&kindString != 0 {
		return spelledTime(text, s.format(newWalk())), nil
	}
	plain := strings.TrimSpace(text)
	if plain == "" && allowed != 0 {
		return nil, output.Usagef("argument %s is empty; the tool wants %s", a.name, s.Text())
	}
	if allowed&(kindArray|kindObject) != 0 && plain != "" && strings.ContainsAny(plain[:1], "[{'\"") {
		if _, err := decodeJSON([]byte(plain)); err != nil {
			return nil, a.broken(plain, err)
		}
	}
	v, read, err := spelledScalar(plain, allowed)
	if !read && err == nil && allowed&kindArray != 0 {
		v, read, err = spelledList(plain, s.items(newWalk()))
	}
	switch {
	case err != nil && a.file:
		return nil, output.Usagef("argument %s: %s isn't JSON, and the tool wants %s", a.name, inputName(a.text), output.Clip(s.Text()))
	case err != nil:
		return nil, output.Usagef("argument %s: %w", a.name, err)
	case read:
		return v, nil
	}
	return text, nil
}

// spelledScalar reads a boolean, a number or Python's None, and reports whether it was one.
func spelledScalar(text string, allowed kinds) (v any, read bool, err error) {
	as := tooltypes.TextType{Bool: allowed&kindBool != 0, Null: allowed&kindNull != 0, Shorthand: true}
	v, read = as.Read(text)
	if read || allowed&(kindInt|kindNumber) == 0 {
		return v, read, nil
	}
	return spelledNumber(text, allowed)
}

// spelledNumber reads a number of an allowed kind. 5. is an integer, and so is 1e3 where floats aren't allowed.
func spelledNumber(text string, allowed kinds) (v any, read bool, err error) {
	if len(text) > tooltypes.MaxDigits {
		return nil, false, nil
	}
	if err := doubtful(text, allowed); err != nil || padded.MatchString(text) {
		return nil, false, err
	}
	text = finalDot.ReplaceAllString(strings.TrimPrefix(text, "+"), "$1")
	v, _ = tooltypes.TextType{Number: true, Shorthand: true}.Read(text)
	if digits, isJSON := v.(json.RawMessage); isJSON {
		if v, err = decodeJSON(digits); err != nil {
			return nil, false, nil //nolint:nilerr // it has too many digits, and the worker refuses the text
		}
	}
	if f, isFloat := v.(float64); isFloat && allowed&kindNumber == 0 && f == math.Trunc(f) && math.Abs(f) <= maxExact {
		v = int64(f)
	}
	return asNumber(v, allowed), kindOfValue(v)&allowed != 0, nil
}

// Spellings of numbers. They are compiled once, because a list may have millions.
var (
	padded          = regexp.MustCompile(`^(\+\+|[+-]?0\d)`) // ++3 and 01.30 stay texts
	finalDot        = regexp.MustCompile(`^(-?\d+)\.$`)
	withComma       = regexp.MustCompile(`^([+-]?\d+),(\d+)$`)
	leadingZero     = regexp.MustCompile(`^[+-]?0[\d_]+$`)
	dottedThousands = regexp.MustCompile(`^[+-]?\d{1,3}(\.\d{3})+$`)
)

// doubtful refuses numbers whose meaning differs between countries or programs.
func doubtful(text string, allowed kinds) error {
	comma := withComma.FindStringSubmatch(text)
	switch {
	case comma != nil && allowed&kindArray != 0:
		return fmt.Errorf("%s may be a number or a list; write %s.%s or '[%[2]s, %[3]s]'", output.Clip(text), comma[1], comma[2])
	case comma != nil && len(comma[2]) == 3:
		return fmt.Errorf("the comma in %s could separate thousands or decimals; write %s%s or %[2]s.%[3]s", output.Clip(text), comma[1], comma[2])
	case comma != nil:
		return fmt.Errorf("%s has a comma; write %s.%s", output.Clip(text), comma[1], comma[2])
	case leadingZero.MatchString(text):
		return fmt.Errorf("%s has a leading zero, which makes it octal for some programs; write it without, or with 0o", output.Clip(text))
	case allowed&kindNumber == 0 && dottedThousands.MatchString(text):
		return fmt.Errorf("the dot in %s could separate thousands or decimals, and the tool takes a whole number; write it without", output.Clip(text))
	}
	return nil
}

// spelledList reads 1,2 where a list has numbers or booleans. A text may have commas of
// its own, so that a list of texts must be JSON.
func spelledList(text string, items kinds) (v any, read bool, err error) {
	parts := strings.Split(text, ",")
	if items&(kindString|kindArray|kindObject|kindBytes) != 0 || items == 0 {
		return nil, false, fmt.Errorf("a list is written as JSON, quoted for the shell: '%s'", example(parts, items))
	}
	list := make([]any, 0, len(parts))
	for _, part := range parts {
		part = strings.TrimSpace(part)
		v := interpret(part, items, nil)
		if _, unread := v.(string); unread {
			if v, read, err = spelledScalar(part, items); err != nil || !read {
				return nil, false, err
			}
		}
		list = append(list, v)
	}
	return list, true, nil
}

// example is a list as JSON, as far as a message has room. Numbers get no quotes where the
// list may hold numbers.
func example(parts []string, items kinds) string {
	const most = 3
	short := make([]any, min(len(parts), most))
	for i := range short {
		part := strings.TrimSpace(parts[i])
		short[i] = output.Clip(part)
		if n, read, err := spelledNumber(part, kindNumber); items&kindNumber != 0 && read && err == nil {
			short[i] = n
		}
	}
	b, _ := json.Marshal(short) // texts and numbers always have a form
	return string(b)
}
