package values

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// These constants have the lowest and the highest bit of each byte of a word.
const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// plainLen returns how many bytes of text come before a quote, a backslash, a control character or the byte stop. It
// looks at eight bytes at a time.
func plainLen(text []byte, stop byte) int {
	i, stops := 0, lowBits*uint64(stop)
	for ; i+8 <= len(text); i += 8 {
		w := binary.LittleEndian.Uint64(text[i:])
		if found := below(w, ' ') | below(w^(lowBits*'"'), 1) | below(w^(lowBits*'\\'), 1) | below(w^stops, 1); found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for i < len(text) && text[i] >= ' ' && text[i] != '"' && text[i] != '\\' && text[i] != stop {
		i++
	}
	return i
}

// below sets the highest bit of the first byte of w that is less than limit. It may set those of later bytes too.
func below(w, limit uint64) uint64 { return (w - lowBits*limit) &^ w & highBits }

// appendString writes any text as encoding/json does without its escapes for HTML.
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	start := 0
	if !utf8.ValidString(s) {
		for i, c := range s {
			if c == utf8.RuneError && !strings.HasPrefix(s[i:], "\ufffd") {
				b = append(appendEscaped(b, []byte(s[start:i])), `\ufffd`...)
				start = i + 1
			}
		}
	}
	return append(appendEscaped(b, []byte(s[start:])), '"')
}

// U+2028 and U+2029 end a line for some readers. Their first two bytes are the same.
const lineSeparator, paragraphSeparator = "\u2028", "\u2029"

// appendEscaped writes UTF-8 as the content of a string.
func appendEscaped(b, text []byte) []byte {
	if len(text) > cap(b)-len(b) {
		b = slices.Grow(b, len(text)+len(text)/8)
	}
	for {
		n := plainLen(text, lineSeparator[0])
		b = append(b, text[:n]...)
		if n == len(text) {
			return b
		}
		b, text = appendEscape(b, text[n:])
	}
}

// appendEscape writes the character at which plainLen has stopped, and returns the text after it.
func appendEscape(b, text []byte) (_, rest []byte) {
	const digits = "0123456789abcdef"
	c := text[0]
	switch c {
	case '"', '\\':
		return append(b, '\\', c), text[1:]
	case '\b', '\t', '\n', '\f', '\r':
		return append(b, '\\', "btn.fr"[c-'\b']), text[1:]
	case lineSeparator[0]:
		if char := string(text[:3]); char == lineSeparator || char == paragraphSeparator {
			return append(append(b, `\u202`...), digits[text[2]&0xf]), text[3:]
		}
		return append(b, text[:3]...), text[3:]
	}
	return append(append(b, `\u00`...), digits[c>>4], digits[c&0xf]), text[1:]
}

// string reads the string that comes next. The result is UTF-8, and is valid until the next call. As in encoding/json,
// U+FFFD stands for each byte that isn't UTF-8, and for a lone surrogate.
func (s *jsonScanner) string() (content []byte, err error) {
	s.at++
	n := plainLen(s.text[s.at:], '"')
	content = s.text[s.at : s.at+n]
	if s.at+n < len(s.text) && s.text[s.at+n] == '"' {
		s.at += n + 1
	} else if content, err = s.unescaped(); err != nil {
		return nil, err
	}
	if !isUTF8(content) {
		content = []byte(string(bytes.Runes(content)))
	}
	return content, nil
}

// unescaped reads the content of a string that has escapes, and its closing quote.
func (s *jsonScanner) unescaped() ([]byte, error) {
	out := s.scratch[:0]
	for {
		n := plainLen(s.text[s.at:], '"')
		out = append(withRoom(out), s.text[s.at:s.at+n]...)
		s.at += n
		if s.accept('"') {
			s.scratch = out
			return out, nil
		}
		if !s.accept('\\') {
			return nil, s.unexpected("in string literal")
		}
		c, err := s.escape()
		if err != nil {
			return nil, err
		}
		out = utf8.AppendRune(out, c)
	}
}

// escape reads what follows a backslash.
func (s *jsonScanner) escape() (rune, error) {
	c := s.peek()
	switch c {
	case '"', '\\', '/':
	case 'n':
		c = '\n'
	case 'b', 'f', 'r', 't':
		c = "\b\f\r\t"[strings.IndexByte("bfrt", c)]
	case 'u':
		return s.codePoint()
	default:
		return 0, s.unexpected("in string escape code")
	}
	s.at++
	return rune(c), nil
}

// codePoint reads uXXXX, and the escape after it if the two are a pair of surrogates.
func (s *jsonScanner) codePoint() (rune, error) {
	first, err := s.codeUnit()
	if err != nil || !utf16.IsSurrogate(first) {
		return first, err
	}
	next := s.at
	if s.accept('\\') && s.peek() == 'u' {
		second, err := s.codeUnit()
		if c := utf16.DecodeRune(first, second); err != nil || c != utf8.RuneError {
			return c, err
		}
	}
	s.at = next
	return utf8.RuneError, nil
}

func (s *jsonScanner) codeUnit() (unit rune, err error) {
	s.at++
	for range 4 {
		switch c := s.peek(); {
		case isDigit(c):
			unit = unit<<4 | rune(c-'0')
		case 'a' <= c|0x20 && c|0x20 <= 'f':
			unit = unit<<4 | rune(c|0x20-'a'+10)
		default:
			return 0, s.unexpected(`in \u hexadecimal character escape`)
		}
		s.at++
	}
	return unit, nil
}
