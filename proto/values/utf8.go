package values

import (
	"encoding/binary"
	"unicode/utf8"
)

// isUTF8 is utf8.Valid. That is slow for a long text beyond ASCII, and has a high cost for a short text.
func isUTF8(text []byte) bool {
	if len(text) >= 32 {
		return isLongUTF8(text)
	}
	return isShortASCII(text) || utf8.Valid(text)
}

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

// The states of an automaton that checks UTF-8. Each is the place of its successor's six bits in a word of utf8Steps.
const (
	utf8Invalid = 6 * iota
	utf8Whole
	utf8Lacks1
	utf8Lacks2
	utf8Lacks3
	utf8AfterE0
	utf8AfterED
	utf8AfterF0
	utf8AfterF4
)

// utf8Steps has, for each byte, the state that follows each state. The ranges are those of RFC 3629.
var utf8Steps = func() (table [256]uint64) { //nolint:gochecknoglobals // a constant
	for _, step := range []struct{ from, low, high, to uint64 }{
		{utf8Whole, 0x00, 0x7f, utf8Whole},
		{utf8Whole, 0xc2, 0xdf, utf8Lacks1},
		{utf8Whole, 0xe0, 0xe0, utf8AfterE0},
		{utf8Whole, 0xe1, 0xec, utf8Lacks2},
		{utf8Whole, 0xed, 0xed, utf8AfterED},
		{utf8Whole, 0xee, 0xef, utf8Lacks2},
		{utf8Whole, 0xf0, 0xf0, utf8AfterF0},
		{utf8Whole, 0xf1, 0xf3, utf8Lacks3},
		{utf8Whole, 0xf4, 0xf4, utf8AfterF4},
		{utf8Lacks1, 0x80, 0xbf, utf8Whole},
		{utf8Lacks2, 0x80, 0xbf, utf8Lacks1},
		{utf8Lacks3, 0x80, 0xbf, utf8Lacks2},
		{utf8AfterE0, 0xa0, 0xbf, utf8Lacks1},
		{utf8AfterED, 0x80, 0x9f, utf8Lacks1},
		{utf8AfterF0, 0x90, 0xbf, utf8Lacks2},
		{utf8AfterF4, 0x80, 0x8f, utf8Lacks2},
	} {
		for c := step.low; c <= step.high; c++ {
			table[c] |= step.to << step.from
		}
	}
	return table
}()

// isLongUTF8 passes over blocks of ASCII, and runs the automaton on the others, without a branch for each character.
func isLongUTF8(text []byte) bool {
	const block = 32
	state, le := uint64(utf8Whole), binary.LittleEndian
	for ; len(text) >= block; text = text[block:] {
		all := le.Uint64(text) | le.Uint64(text[8:]) | le.Uint64(text[16:]) | le.Uint64(text[24:])
		if all&highBits != 0 || state != utf8Whole {
			state = utf8StateAfter(state, text[:block])
		}
	}
	return utf8StateAfter(state, text) == utf8Whole
}

func utf8StateAfter(state uint64, text []byte) uint64 {
	for _, c := range text {
		state = utf8Steps[c] >> (state & 63)
	}
	return state & 63
}
