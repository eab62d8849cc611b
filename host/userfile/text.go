package userfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/lineends"
)

// EncodingError says where a text stops being valid.
type EncodingError struct {
	Line, Column int // from 1; the column counts characters
	Text         string
}

// Error says what is wrong, where, and what to do.
func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", e.Line, e.Column, e.Text)
}

const (
	markUTF8 = "\xef\xbb\xbf"
	markLE   = "\xff\xfe"
	markBE   = "\xfe\xff"
)

// Text is the content of a text file in UTF-8, without a byte-order mark. A mark says
// that the file is UTF-16, and a file without a mark is UTF-8. Content that is neither gives an
// *[EncodingError].
func Text(content []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(content, []byte(markUTF8)):
		content = content[len(markUTF8):]
	case bytes.HasPrefix(content, []byte(markLE)):
		return fromUTF16(content[len(markLE):], binary.LittleEndian)
	case bytes.HasPrefix(content, []byte(markBE)):
		return fromUTF16(content[len(markBE):], binary.BigEndian)
	}
	if utf8.Valid(content) {
		return content, nil
	}
	return nil, notUTF8(content)
}

// Document is Text for JSON and YAML. These begin with an ASCII character, which gives
// UTF-16 away even where it has no mark.
func Document(content []byte) ([]byte, error) {
	if len(content) >= 2 {
		switch {
		case content[0] != 0 && content[1] == 0:
			return fromUTF16(content, binary.LittleEndian)
		case content[0] == 0 && content[1] != 0:
			return fromUTF16(content, binary.BigEndian)
		}
	}
	return Text(content)
}

// fromUTF16 decodes UTF-16. A half of a surrogate pair, or of a character, is an error.
func fromUTF16(content []byte, order binary.ByteOrder) ([]byte, error) {
	text := make([]byte, 0, len(content)/2+len(content)/8)
	for len(content) >= 2 {
		r, size := rune(order.Uint16(content)), 2
		if utf16.IsSurrogate(r) {
			r, size = utf8.RuneError, 0
			if len(content) >= 4 {
				r, size = utf16.DecodeRune(rune(order.Uint16(content)), rune(order.Uint16(content[2:]))), 4
			}
			if r == utf8.RuneError {
				return nil, at(text, "half a character of UTF-16; save the file again, as UTF-8")
			}
		}
		text = utf8.AppendRune(text, r)
		content = content[size:]
	}
	if len(content) > 0 {
		return nil, at(text, "the file ends within a character of UTF-16; save it again, as UTF-8")
	}
	return text, nil
}

// notUTF8 names the first byte that can't be UTF-8.
func notUTF8(content []byte) error {
	i := 0
	for i < len(content) {
		r, size := utf8.DecodeRune(content[i:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		i += size
	}
	return at(content[:i], fmt.Sprintf("the byte 0x%02X isn't UTF-8; the file may be in Windows-1252 or another older encoding: save it as UTF-8", content[i]))
}

// at is an error after the text that could be read.
func at(before []byte, what string) error {
	before = lineends.Normalize(before)
	last := before[bytes.LastIndexByte(before, '\n')+1:]
	return &EncodingError{Line: 1 + bytes.Count(before, []byte{'\n'}), Column: 1 + utf8.RuneCount(last), Text: what}
}
