package values

import (
	"bytes"
	"math"
	"reflect"
	"strconv"
)

// A quoted is the text of a number or a bool. It's written as msgpack's str 32, which is otherwise only
// used for long texts. So every reader takes it as text, and a reader that wants a number can tell it
// from a text that only looks like a number.
type quoted string

// quotedHead begins a quoted. One byte of length and the text follow.
const quotedHead = "\xdb\x00\x00\x00"

func (e *encoder) quoted(text quoted) error {
	if len(text) > math.MaxUint8 {
		return e.string(string(text))
	}
	e.buf = append(append(e.buf, quotedHead...), byte(len(text))) //nolint:gosec // it was just bounded
	e.buf = append(e.buf, text...)
	return nil
}

// quote gives the text of a number or a bool.
func quote(v reflect.Value) quoted {
	switch {
	case v.CanInt():
		return quoted(strconv.FormatInt(v.Int(), 10))
	case v.CanUint():
		return quoted(strconv.FormatUint(v.Uint(), 10))
	case v.CanFloat():
		return quoted(strconv.FormatFloat(v.Float(), 'g', -1, v.Type().Bits()))
	}
	return quoted(strconv.FormatBool(v.Bool()))
}

// ownText writes the text that a method of m, a pointer, has given for its value.
func (e *encoder) ownText(m any, text string) error {
	if spells(text, reflect.Indirect(reflect.ValueOf(m))) {
		return e.quoted(quoted(text))
	}
	return e.string(text)
}

// spells reports whether v is a number or a bool, and text is exactly that value. The text "1.50"
// doesn't spell a value of 150 cents, because reading it as a number would give a wrong amount.
func spells(text string, v reflect.Value) bool {
	switch {
	case v.CanInt():
		n, err := strconv.ParseInt(text, 10, 64)
		return err == nil && n == v.Int()
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, 64)
		return err == nil && n == v.Uint()
	case v.CanFloat():
		f, err := strconv.ParseFloat(text, v.Type().Bits())
		return err == nil && f == v.Float()
	}
	return v.Kind() == reflect.Bool && text == strconv.FormatBool(v.Bool())
}

// atQuoted reports whether the next value is a quoted.
func (r *reader) atQuoted() bool { return bytes.HasPrefix(r.data[r.at:], []byte(quotedHead)) }

// textOrNumber reads a quoted: as text where that fits, and else as what it spells.
func (d decoder) textOrNumber(v reflect.Value) error {
	text, err := d.string()
	if err != nil {
		return err
	}
	asText := assign(text, v)
	if asText == nil {
		return nil
	}
	spelled, ok := unquote(text)
	if !ok {
		return asText
	}
	return assign(spelled, v)
}

// unquote is the inverse of quote.
func unquote(text string) (v any, ok bool) {
	if text == "true" || text == "false" {
		return text == "true", true
	}
	n, err := parseNumber(text)
	if err == nil {
		return n, true
	}
	f, err := strconv.ParseFloat(text, 64) // NaN and the infinities
	return f, err == nil
}
