// Package msgpackhead finds where the values in msgpack begin and end, without decoding or copying them.
package msgpackhead

import "github.com/vmihailenco/msgpack/v5/msgpcode"

// Head is what the first bytes of a msgpack value say.
type Head struct {
	Size    uint64 // of the head itself, with an extension's code
	Content uint64 // how many bytes follow the head
	Items   uint64 // how many values follow the head
}

// Of reports false if data doesn't begin with a head and its content.
func Of(data []byte) (h Head, ok bool) {
	if len(data) == 0 {
		return h, false
	}
	switch c := data[0]; {
	case msgpcode.IsFixedNum(c), c == msgpcode.Nil, c == msgpcode.False, c == msgpcode.True:
		h = Head{Size: 1}
	case msgpcode.IsFixedMap(c):
		h = Head{Size: 1, Items: 2 * uint64(c&msgpcode.FixedMapMask)}
	case msgpcode.IsFixedArray(c):
		h = Head{Size: 1, Items: uint64(c & msgpcode.FixedArrayMask)}
	case msgpcode.IsFixedString(c):
		h = Head{Size: 1, Content: uint64(c & msgpcode.FixedStrMask)}
	case c == msgpcode.Float, c == msgpcode.Double:
		h = Head{Size: 1, Content: 4 << (c - msgpcode.Float)}
	case c >= msgpcode.Uint8 && c <= msgpcode.Int64:
		h = Head{Size: 1, Content: 1 << ((c - msgpcode.Uint8) % 4)}
	case msgpcode.IsFixedExt(c):
		h = Head{Size: 2, Content: 1 << (c - msgpcode.FixExt1)}
	default:
		h = headWithLength(data)
	}
	return h, h.Size > 0 && h.Size+h.Content <= uint64(len(data))
}

// headWithLength reads a head whose length follows its first byte. It returns the zero head for any other byte.
func headWithLength(data []byte) Head {
	switch c := data[0]; {
	case msgpcode.IsBin(c):
		size, n := lengthOf(data, 1<<(c-msgpcode.Bin8))
		return Head{Size: size, Content: n}
	case msgpcode.IsString(c):
		size, n := lengthOf(data, 1<<(c-msgpcode.Str8))
		return Head{Size: size, Content: n}
	case msgpcode.IsExt(c):
		size, n := lengthOf(data, 1<<(c-msgpcode.Ext8))
		return Head{Size: size + 1, Content: n}
	case c == msgpcode.Array16, c == msgpcode.Array32:
		size, n := lengthOf(data, 2<<(c-msgpcode.Array16))
		return Head{Size: size, Items: n}
	case c == msgpcode.Map16, c == msgpcode.Map32:
		size, n := lengthOf(data, 2<<(c-msgpcode.Map16))
		return Head{Size: size, Items: 2 * n}
	}
	return Head{}
}

// lengthOf reads the number of width bytes after the first byte, and says where that number ends.
func lengthOf(data []byte, width uint64) (end, n uint64) {
	for _, b := range data[1:min(1+width, uint64(len(data)))] {
		n = n<<8 | uint64(b)
	}
	return 1 + width, n
}

// Cut splits the first value off data, and reports false if data doesn't begin with a whole value.
func Cut(data []byte) (value, rest []byte, ok bool) {
	rest = data
	for left := uint64(1); left > 0; left-- {
		h, ok := Of(rest)
		if !ok {
			return nil, nil, false
		}
		rest = rest[h.Size+h.Content:]
		left += h.Items
	}
	return data[:len(data)-len(rest)], rest, true
}
