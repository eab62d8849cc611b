// Package lineends reads the ends of lines in files that people write: LF, CR LF, and a CR alone.
package lineends

import "bytes"

// Normalize returns a copy of text in which each CR that no LF follows is an LF. Every byte keeps its place, and
// a reader that knows LF and CR LF finds all lines.
func Normalize(text []byte) []byte {
	text = bytes.Clone(text)
	for i, c := range text {
		if c == '\r' && !bytes.HasPrefix(text[i+1:], []byte("\n")) {
			text[i] = '\n'
		}
	}
	return text
}
