package values

import (
	"encoding/binary"
	"unicode/utf8"
)

// isUTF8 is utf8.Valid, which has a high cost for the short texts that most keys and fields are.
func isUTF8(text []byte) bool { return (len(text) < 32 && isShortASCII(text)) || utf8.Valid(text) }

// isShortASCII reads a text by words, the last of which may overlap the one before it.
func isShortASCII(text []byte) bool {
	var all uint64
	switch n := len(text); {
	case n >= 8:
		all = binary.LittleEndian.Uint64(text[n-8:])
		for ; len(text) > 8; text = text[8:] {
			all |= binary.LittleEndian.Uint64(text)
		}
	case n >= 4:
		all = uint64(binary.LittleEndian.Uint32(text) | binary.LittleEndian.Uint32(text[n-4:]))
	case n > 0:
		all = uint64(text[0] | text[n/2] | text[n-1])
	}
	return all&highBits == 0
}
