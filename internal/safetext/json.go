package safetext

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/names"
)

// EscapeJSON returns the same document, without characters that drive a terminal. They can only be
// in its strings.
func EscapeJSON(text []byte) []byte {
	if !bytes.ContainsFunc(text, names.DrivesTerminal) {
		return text
	}
	safe := make([]byte, 0, len(text)+len(text)/8)
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if names.DrivesTerminal(r) {
			safe = fmt.Appendf(safe, "\\u%04x", r)
		} else {
			safe = append(safe, text[:size]...)
		}
		text = text[size:]
	}
	return safe
}
