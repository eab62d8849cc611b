package values

import (
	"bytes"
	"testing"
	"unicode/utf8"
)

func TestTextIsUTF8AsForTheStandardLibrary(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ size, at int }{{4, 0}, {7, 3}, {20, 15}} {
		for _, tail := range []string{"aa", "\x80a", "\xbf\x80"} {
			text := bytes.Repeat([]byte("a"), c.size)
			for n := range 1 << 16 {
				copy(text[c.at:], []byte{byte(n >> 8), byte(n), tail[0], tail[1]})
				if isUTF8(text) != utf8.Valid(text) {
					t.Fatalf("%q", text)
				}
			}
		}
	}
}
