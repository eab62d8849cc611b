package forms

import "github.com/vmihailenco/msgpack/v5/msgpcode"

// head is what the first bytes of a msgpack value say.
type head struct {
	size    uint64 // of the head itself, with an extension's code
	content uint64 // how many bytes follow the head
	items   uint64 // how many values follow the head
}

// headOf reports false if data doesn't begin with a head and its content.
func headOf(data []byte) (h head, ok bool) {
	if len(data) == 0 {
		return h, false
	}
	switch c := data[0]; {
	case msgpcode.IsFixedNum(c), c == msgpcode.Nil, c == msgpcode.False, c == msgpcode.True:
		h = head{size: 1}
	case msgpcode.IsFixedMap(c):
		h = head{size: 1, items: 2 * uint64(c&msgpcode.FixedMapMask)}
	case msgpcode.IsFixedArray(c):
		h = head{size: 1, items: uint64(c & msgpcode.FixedArrayMask)}
	case msgpcode.IsFixedString(c):
		h = head{size: 1, content: uint64(c & msgpcode.FixedStrMask)}
	case c == msgpcode.Float, c == msgpcode.Double:
		h = head{size: 1, content: 4 << (c - msgpcode.Float)}
	case c >= msgpcode.Uint8 && c <= msgpcode.Int64:
		h = head{size: 1, content: 1 << ((c - msgpcode.Uint8) % 4)}
	case msgpcode.IsFixedExt(c):
		h = head{size: 2, content: 1 << (c - msgpcode.FixExt1)}
	default:
		h = headWithLength(data)
	}
	return h, h.size > 0 && h.size+h.content <= uint64(len(data))
}

// headWithLength reads a head whose length follows its first byte. It returns the zero head for any other byte.
func headWithLength(data []byte) head {
	switch c := data[0]; {
	case msgpcode.IsBin(c):
		size, n := lengthOf(data, 1<<(c-msgpcode.Bin8))
		return head{size: size, content: n}
	case msgpcode.IsString(c):
		size, n := lengthOf(data, 1<<(c-msgpcode.Str8))
		return head{size: size, content: n}
	case msgpcode.IsExt(c):
		size, n := lengthOf(data, 1<<(c-msgpcode.Ext8))
		return head{size: size + 1, content: n}
	case c == msgpcode.Array16, c == msgpcode.Array32:
		size, n := lengthOf(data, 2<<(c-msgpcode.Array16))
		return head{size: size, items: n}
	case c == msgpcode.Map16, c == msgpcode.Map32:
		size, n := lengthOf(data, 2<<(c-msgpcode.Map16))
		return head{size: size, items: 2 * n}
	}
	return head{}
}

// lengthOf reads the number of width bytes after the first byte, and says where that number ends.
func lengthOf(data []byte, width uint64) (end, n uint64) {
	for _, b := range data[1:min(1+width, uint64(len(data)))] {
		n = n<<8 | uint64(b)
	}
	return 1 + width, n
}

// cut splits the first value off data, and reports false if data doesn't begin with a whole value.
func cut(data []byte) (value, rest []byte, ok bool) {
	rest = data
	for left := uint64(1); left > 0; left-- {
		h, ok := headOf(rest)
		if !ok {
			return nil, nil, false
		}
		rest = rest[h.size+h.content:]
		left += h.items
	}
	return data[:len(data)-len(rest)], rest, true
}

// extension returns the content of a value that is the extension with this code.
func extension(value []byte, code byte) (content []byte, ok bool) {
	if len(value) == 0 || !msgpcode.IsExt(value[0]) {
		return nil, false
	}
	h, ok := headOf(value)
	if !ok || value[h.size-1] != code || h.size+h.content != uint64(len(value)) {
		return nil, false
	}
	return value[h.size:], true
}

// items returns the encoded items of a value that is an array, one after the other, and their number.
func items(value []byte) (all []byte, count uint64, ok bool) {
	h, ok := headOf(value)
	if !ok || (!msgpcode.IsFixedArray(value[0]) && value[0] != msgpcode.Array16 && value[0] != msgpcode.Array32) {
		return nil, 0, false
	}
	return value[h.size:], h.items, true
}
