package userfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// EncodingError says in which line, from 1, a file stops being text.
type EncodingError struct{ Line int }

// NotText says what is wrong in the line of an [EncodingError], and what to do.
const NotText = "the text isn't UTF-8, or UTF-16 with a byte-order mark; save it as UTF-8"

// Error names the line.
func (e *EncodingError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, NotText) }

// Text reads a user's text file. The result is UTF-8 without a byte-order mark, and its lines end with LF.
// Content that is no text gives an *[EncodingError].
func Text(content []byte) ([]byte, error) {
	text, err := Verbatim(content)
	if err != nil {
		return nil, err
	}
	if before, _, hasZero := bytes.Cut(text, []byte{0}); hasZero { // UTF-16 without its mark can be valid UTF-8.
		return nil, errorAfter(before)
	}
	return withLF(text), nil
}

// Verbatim is [Text] for a tool's data and for secrets, which keep their line ends and zero bytes.
func Verbatim(content []byte) ([]byte, error) {
	if !bytes.HasPrefix(content, []byte("\uFEFF")) && utf8.Valid(content) { // HTTP bodies come here, and aren't copied.
		return content, nil
	}
	text, _, err := transform.Bytes(Decoder(content, nil), content)
	if err != nil || !utf8.Valid(text) {
		return nil, errorAfter(text[:max(0, bytes.IndexRune(text, utf8.RuneError))])
	}
	return text, nil
}

// Decoder turns a text into UTF-8, by its byte-order mark or else by charset, where nil is UTF-8.
// head has at least the text's first byte. What is damaged comes out as invalid UTF-8.
func Decoder(head []byte, charset encoding.Encoding) transform.Transformer {
	var decoder transform.Transformer = transform.Nop
	isUTF8 := charset == nil || charset == unicode.UTF8
	if !isUTF8 {
		decoder = charset.NewDecoder()
	}
	// BOMOverride waits for three bytes, and the first line of a live stream can be shorter.
	if len(head) > 0 && head[0] >= 0xEF {
		decoder = unicode.BOMOverride(decoder)
		isUTF8 = isUTF8 && head[0] < 0xFE
	}
	if isUTF8 {
		return decoder
	}
	return transform.Chain(decoder, keepDamage{})
}

// keepDamage makes each character that a decoder has replaced invalid again. It does the same to
// zeros, which UTF-32 has when it's read as UTF-16.
type keepDamage struct{ transform.NopResetter }

func (keepDamage) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if len(dst) < len(src) { // a character mustn't be split
		return 0, 0, transform.ErrShortDst
	}
	src = bytes.ReplaceAll(src, []byte("\uFFFD"), []byte("\xff\xff\xff"))
	return transform.Nop.Transform(dst, bytes.ReplaceAll(src, []byte{0}, []byte{0xff}), atEOF)
}

func withLF(text []byte) []byte {
	return []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)))
}

func errorAfter(read []byte) error {
	return &EncodingError{Line: 1 + bytes.Count(withLF(read), []byte("\n"))}
}
