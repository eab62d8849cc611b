package mcptool

import (
	"bytes"
	"iter"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// tokens splits well-formed msgpack. A token is the head of a list or a map, or else one whole value. A File is a whole value.
func tokens(data []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := data; len(rest) > 0; {
			size := tokenSize(rest)
			if rest[0] == fileHead[0] && bytes.HasPrefix(rest, []byte(fileHead)) {
				size = valueSize(rest)
			}
			if !yield(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

// valueSize returns the size of the value with which data begins, with all its parts.
func valueSize(data []byte) (size int) {
	for left := 1; left > 0 && size < len(data); left-- {
		head := data[size:][:tokenSize(data[size:])]
		left += partsOf(head)
		size += len(head)
	}
	return size
}

// partsOf returns how many values belong to the head of a list or a map, and zero for any other token.
func partsOf(token []byte) int {
	switch code := token[0]; {
	case msgpcode.IsFixedArray(code):
		return int(code & msgpcode.FixedArrayMask)
	case msgpcode.IsFixedMap(code):
		return 2 * int(code&msgpcode.FixedMapMask)
	case code == msgpcode.Array16, code == msgpcode.Array32:
		return bigEndian(token[1:])
	case code == msgpcode.Map16, code == msgpcode.Map32:
		return 2 * bigEndian(token[1:])
	}
	return 0
}

// tokenSize returns the size of the head or the value with which data begins.
func tokenSize(data []byte) int {
	head, content := layoutOf(data)
	return min(head+content, len(data))
}

// layoutOf returns the sizes of a token's head and of what follows that. An extension's code belongs to its head.
func layoutOf(data []byte) (head, content int) {
	sized := func(width, more int) (int, int) { return 1 + width + more, bigEndian(data[1:min(1+width, len(data))]) }
	switch code := data[0]; {
	case msgpcode.IsFixedString(code):
		return 1, int(code & msgpcode.FixedStrMask)
	case code < msgpcode.Bin8, code >= msgpcode.NegFixedNumLow:
		return 1, 0
	case code <= msgpcode.Bin32:
		return sized(1<<(code-msgpcode.Bin8), 0)
	case code <= msgpcode.Ext32:
		return sized(1<<(code-msgpcode.Ext8), 1)
	case code <= msgpcode.Double:
		return 1, 4 << (code - msgpcode.Float)
	case code <= msgpcode.Int64:
		return 1, 1 << ((code - msgpcode.Uint8) % 4)
	case code <= msgpcode.FixExt16:
		return 2, 1 << (code - msgpcode.FixExt1)
	case code <= msgpcode.Str32:
		return sized(1<<(code-msgpcode.Str8), 0)
	default: // the head of a list or a map, with a length of 16 or 32 bits
		return 1 + 2<<((code-msgpcode.Array16)%2), 0
	}
}

func bigEndian(b []byte) (n int) {
	for _, c := range b {
		n = n<<8 | int(c)
	}
	return n
}

// extensionOf returns the code and the data of an extension. The code of any other value is zero.
func extensionOf(value []byte) (code int8, data []byte) {
	if len(value) == 0 || !msgpcode.IsExt(value[0]) {
		return 0, nil
	}
	head, content := layoutOf(value)
	if head+content > len(value) {
		return 0, nil
	}
	return int8(value[head-1]), value[head:][:content] //nolint:gosec // two's complement
}
