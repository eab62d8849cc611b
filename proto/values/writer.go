package values

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// The functions of this file write msgpack, each value in its shortest form.

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, msgpcode.True)
	}
	return append(b, msgpcode.False)
}

func appendUint(b []byte, n uint64) []byte {
	switch {
	case n <= math.MaxInt8:
		return append(b, byte(n))
	case n <= math.MaxUint8:
		return append(b, msgpcode.Uint8, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, msgpcode.Uint16), uint16(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, msgpcode.Uint32), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, msgpcode.Uint64), n)
}

//nolint:gosec // two's complement
func appendInt(b []byte, n int64) []byte {
	switch {
	case n >= 0:
		return appendUint(b, uint64(n))
	case n >= -32:
		return append(b, byte(n))
	case n >= math.MinInt8:
		return append(b, msgpcode.Int8, byte(n))
	case n >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(b, msgpcode.Int16), uint16(n))
	case n >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(b, msgpcode.Int32), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, msgpcode.Int64), uint64(n))
}

func appendFloat32(b []byte, f float32) []byte {
	return binary.BigEndian.AppendUint32(append(b, msgpcode.Float), math.Float32bits(f))
}

func appendFloat64(b []byte, f float64) []byte {
	return binary.BigEndian.AppendUint64(append(b, msgpcode.Double), math.Float64bits(f))
}

// appendStr writes text that is UTF-8.
func appendStr[T string | []byte](b []byte, text T) []byte {
	if len(text) < 32 {
		b = append(b, msgpcode.FixedStrLow|byte(len(text))) //nolint:gosec // it was just bounded
	} else {
		b = appendSize(b, msgpcode.Str8, len(text))
	}
	return append(b, text...)
}

func appendArrayLen(b []byte, n int) []byte {
	if n < 16 {
		return append(b, msgpcode.FixedArrayLow|byte(n)) //nolint:gosec // it was just bounded
	}
	return appendWideSize(b, msgpcode.Array16, n)
}

func appendMapLen(b []byte, n int) []byte {
	if n < 16 {
		return append(b, msgpcode.FixedMapLow|byte(n)) //nolint:gosec // it was just bounded
	}
	return appendWideSize(b, msgpcode.Map16, n)
}

//nolint:gosec // the sizes are bounded, and a code is in two's complement
func appendExtHead(b []byte, code int8, size int) []byte {
	switch size {
	case 1, 2, 4, 8, 16:
		return append(b, msgpcode.FixExt1+byte(bits.TrailingZeros(uint(size))), byte(code))
	}
	return append(appendSize(b, msgpcode.Ext8, size), byte(code))
}

// appendSize writes the head of a str, a bin or an extension. code8 begins the form with a size of 8 bits.
func appendSize(b []byte, code8 byte, n int) []byte {
	if n <= math.MaxUint8 {
		return append(b, code8, byte(n)) //nolint:gosec // it was just bounded
	}
	return appendWideSize(b, code8+1, n)
}

// appendWideSize writes code16 and 16 bits, or the next code and 32 bits.
//
//nolint:gosec // no call takes 4 GiB
func appendWideSize(b []byte, code16 byte, n int) []byte {
	if n <= math.MaxUint16 {
		return binary.BigEndian.AppendUint16(append(b, code16), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, code16+1), uint32(n))
}

// maxHead is the size of the longest head, that of ext 32.
const maxHead = 6

// setHead puts a head in the place of the reserved bytes at start. What follows them moves if the head has another size.
func setHead(b []byte, start, reserved int, head []byte) []byte {
	if len(head) != reserved {
		content := b[start+reserved:]
		b = slices.Grow(b, maxHead)[:start+len(head)+len(content)]
		copy(b[start+len(head):], content)
	}
	copy(b[start:], head)
	return b
}

// withRoom doubles a buffer that is nearly full. append would grow a large buffer by a quarter, and so copy it more often.
func withRoom(b []byte) []byte {
	if cap(b)-len(b) >= 256 {
		return b
	}
	return slices.Grow(b, len(b)+256)
}
