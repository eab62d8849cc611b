package values

import (
	"fmt"
	"unicode/utf8"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// FromJSON encodes JSON, exactly one value. Objects with one key like "$bytes"
// name a type that JSON hasn't; proto/VALUES.md lists them. An object that isn't a well-formed
// tag, such as {"$set": {"a": 1}}, is a map.
func FromJSON(text []byte) ([]byte, error) {
	e := spareEncoder()
	s := jsonScanner{encoder: e, text: text}
	if err := s.document(); err != nil {
		return nil, final(err)
	}
	return e.finish(), nil
}

// A jsonScanner checks JSON and writes it as msgpack, in one pass.
type jsonScanner struct {
	*encoder

	text  []byte
	at    int
	plain bool // names of types mean nothing
}

func (s *jsonScanner) document() error {
	inParts := s.inParts
	s.inParts = false // Heads are set after their content.
	if err := s.value(); err != nil {
		return err
	}
	s.inParts = inParts
	s.skipSpace()
	if s.at < len(s.text) {
		return faultf("something follows after the JSON value, at byte %d", s.at)
	}
	return nil
}

// peek returns the next byte, or zero at the end.
func (s *jsonScanner) peek() byte {
	if s.at < len(s.text) {
		return s.text[s.at]
	}
	return 0
}

// accept reads the next byte if that is c.
func (s *jsonScanner) accept(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.at++
	return true
}

// skipSpace returns the byte that follows the space, or zero at the end.
func (s *jsonScanner) skipSpace() byte {
	for ; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; c > ' ' || (c != ' ' && c != '\n' && c != '\t' && c != '\r') {
			return c
		}
	}
	return 0
}

// unexpected refuses the next byte, in the words of encoding/json.
func (s *jsonScanner) unexpected(where string) error {
	if s.at >= len(s.text) {
		return faultf("the JSON ends too soon")
	}
	c, _ := utf8.DecodeRune(s.text[s.at:])
	return faultf("byte %d: invalid character %q %s", s.at, c, where)
}

func (s *jsonScanner) value() error {
	switch c := s.skipSpace(); {
	case c == '"':
		content, err := s.string()
		s.buf = appendStr(s.buf, content)
		return err
	case isDigit(c), c == '-':
		return s.number()
	case c == '{':
		return s.object()
	case c == '[':
		return s.array()
	case c == 't':
		return s.literal("true", msgpcode.True)
	case c == 'f':
		return s.literal("false", msgpcode.False)
	case c == 'n':
		return s.literal("null", msgpcode.Nil)
	}
	return s.unexpected("looking for beginning of value")
}

func (s *jsonScanner) literal(word string, code byte) error {
	for i := range len(word) {
		if !s.accept(word[i]) {
			return s.unexpected(fmt.Sprintf("in literal %s (expecting %q)", word, word[i]))
		}
	}
	s.buf = append(s.buf, code)
	return nil
}

// open reads a container's first byte, and reserves a byte for its head. It returns where that is.
func (s *jsonScanner) open() (start int, err error) {
	if s.depth >= MaxDepth {
		return 0, errTooDeep()
	}
	s.depth++
	s.at++
	s.buf = append(s.buf, 0)
	return len(s.buf) - 1, nil
}

// more reads what follows n items of a container, and reports whether that is another item. At the byte last it
// leaves the container.
func (s *jsonScanner) more(n int, last byte, where string) (bool, error) {
	switch c := s.skipSpace(); {
	case c == last:
		s.at++
		s.leave()
		return false, nil
	case n > 0 && !s.accept(','):
		return false, s.unexpected(where)
	}
	s.buf = withRoom(s.buf)
	return true, nil
}

func (s *jsonScanner) array() error {
	start, err := s.open()
	for n := 0; err == nil; n++ {
		var more bool
		if more, err = s.more(n, ']', "after array element"); more {
			err = atIndex(s.value(), n)
		} else if err == nil {
			var head [maxHead]byte
			s.buf = setHead(s.buf, start, 1, appendArrayLen(head[:0], n))
			return nil
		}
	}
	return err
}

func (s *jsonScanner) object() error {
	start, err := s.open()
	for n := 0; err == nil; n++ {
		var more bool
		if more, err = s.more(n, '}', "after object key:value pair"); more {
			err = s.member()
		} else if err == nil {
			return s.closeObject(start, n)
		}
	}
	return err
}

func (s *jsonScanner) member() error {
	if s.skipSpace() != '"' {
		return s.unexpected("looking for beginning of object key string")
	}
	key, err := s.string()
	if err != nil {
		return err
	}
	s.buf = appendStr(s.buf, key)
	end := len(s.buf)
	s.skipSpace()
	if s.accept(':') {
		err = s.value()
	} else {
		err = s.unexpected("after object key")
	}
	if err != nil {
		return within(err, string(s.buf[end-len(key):end]))
	}
	return nil
}

// closeObject sets the head of the map at start, which has n entries.
func (s *jsonScanner) closeObject(start, n int) error {
	var head [maxHead]byte
	s.buf = setHead(s.buf, start, 1, appendMapLen(head[:0], n))
	if n != 1 || s.plain {
		return nil
	}
	return s.resolveTag(start)
}
