package callkeys

import (
	"slices"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// maxSteps is how many values a search passes over at most. An array of numpy or a text is one value, however large.
const maxSteps = 1 << 17

// findArguments returns the msgpack of each named argument, or nil for an argument that the call leaves out.
func findArguments(c cursor, names []string) (found [][]byte, ok bool) {
	arguments, ok := c.header()
	if !ok || arguments.kind != kindMap {
		return nil, false
	}
	found = make([][]byte, len(names))
	missing := len(names)
	for left := arguments.items; left > 0 && missing > 0 && ok; left -= 2 {
		var name []byte
		if name, ok = c.text(); !ok {
			break
		}
		i := slices.IndexFunc(names, func(n string) bool { return n == string(name) })
		if i < 0 || found[i] != nil {
			ok = c.skip()
			continue
		}
		found[i], ok = c.value()
		missing--
	}
	return found, ok
}

// cursor reads msgpack that may be split anywhere into parts.
type cursor struct {
	data  []byte   // what is left of the present part
	more  [][]byte // the parts after it
	read  int64    // bytes so far
	steps int      // headers so far
}

type kind uint8

const (
	kindScalar kind = iota // nil, a bool or a number
	kindText
	kindBytes // also an extension
	kindArray
	kindMap
)

// header is the beginning of a value. Either bytes or items follow it.
type header struct {
	kind  kind
	bytes int64
	items int64 // a map has two for each entry
}

func (c *cursor) text() ([]byte, bool) {
	h, ok := c.header()
	if !ok || h.kind != kindText {
		return nil, false
	}
	return c.take(h.bytes)
}

// value returns the whole of the next value.
func (c *cursor) value() ([]byte, bool) {
	start := *c
	if !c.skip() {
		return nil, false
	}
	return start.take(c.read - start.read)
}

func (c *cursor) skip() bool {
	for left := int64(1); left > 0; left-- {
		h, ok := c.header()
		if !ok || !c.advance(h.bytes, nil) {
			return false
		}
		left += h.items
	}
	return true
}

func (c *cursor) header() (header, bool) {
	c.steps++
	first, ok := c.take(1)
	if !ok || c.steps > maxSteps {
		return header{}, false
	}
	switch code := first[0]; {
	case msgpcode.IsFixedNum(code), code == msgpcode.Nil, code == msgpcode.False, code == msgpcode.True:
		return header{}, true
	case msgpcode.IsFixedMap(code):
		return header{kind: kindMap, items: 2 * int64(code&msgpcode.FixedMapMask)}, true
	case msgpcode.IsFixedArray(code):
		return header{kind: kindArray, items: int64(code & msgpcode.FixedArrayMask)}, true
	case msgpcode.IsFixedString(code):
		return header{kind: kindText, bytes: int64(code & msgpcode.FixedStrMask)}, true
	case code == msgpcode.Float, code == msgpcode.Double:
		return header{bytes: 4 << (code - msgpcode.Float)}, true
	case code >= msgpcode.Uint8 && code <= msgpcode.Int64:
		return header{bytes: 1 << ((code - msgpcode.Uint8) % 4)}, true
	case msgpcode.IsFixedExt(code):
		return header{kind: kindBytes, bytes: 1 + 1<<(code-msgpcode.FixExt1)}, true
	default:
		return c.headerWithLength(code)
	}
}

func (c *cursor) headerWithLength(code byte) (header, bool) {
	switch code {
	case msgpcode.Str8, msgpcode.Str16, msgpcode.Str32:
		n, ok := c.length(1 << (code - msgpcode.Str8))
		return header{kind: kindText, bytes: n}, ok
	case msgpcode.Bin8, msgpcode.Bin16, msgpcode.Bin32:
		n, ok := c.length(1 << (code - msgpcode.Bin8))
		return header{kind: kindBytes, bytes: n}, ok
	case msgpcode.Ext8, msgpcode.Ext16, msgpcode.Ext32:
		n, ok := c.length(1 << (code - msgpcode.Ext8))
		return header{kind: kindBytes, bytes: 1 + n}, ok
	case msgpcode.Array16, msgpcode.Array32:
		n, ok := c.length(2 << (code - msgpcode.Array16))
		return header{kind: kindArray, items: n}, ok
	case msgpcode.Map16, msgpcode.Map32:
		n, ok := c.length(2 << (code - msgpcode.Map16))
		return header{kind: kindMap, items: 2 * n}, ok
	}
	return header{}, false
}

func (c *cursor) length(width int64) (n int64, ok bool) {
	digits, ok := c.take(width)
	for _, d := range digits {
		n = n<<8 | int64(d)
	}
	return n, ok
}

// take returns the next n bytes, up to maxValue. It copies them only if they lie in several parts.
func (c *cursor) take(n int64) (taken []byte, ok bool) {
	if n > maxValue {
		return nil, false
	}
	if n <= int64(len(c.data)) {
		taken, c.data = c.data[:n], c.data[n:]
		c.read += n
		return taken, true
	}
	joined := make([]byte, n)
	return joined, c.advance(n, joined)
}

// advance passes over n bytes, and copies as many of them as fit into to.
func (c *cursor) advance(n int64, to []byte) bool {
	c.read += n
	for n > int64(len(c.data)) {
		if len(c.more) == 0 {
			return false
		}
		to = to[copy(to, c.data):]
		n -= int64(len(c.data))
		c.data, c.more = c.more[0], c.more[1:]
	}
	copy(to, c.data[:n])
	c.data = c.data[n:]
	return true
}
