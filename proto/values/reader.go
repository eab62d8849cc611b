package values

import (
	"encoding/binary"
	"math"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// A reader reads msgpack from memory. Bytes that it gives are the caller's own
// data, not copies.
type reader struct {
	source

	depth   int
	entries Map       // of the maps that the parser is in, the innermost map's last
	keys    *keyCache // nil until large data has needed it
}

// A source is the data that a reader is in: a whole value, or what an extension holds.
type source struct {
	data  []byte
	at    int
	owned bool // decoded values may keep parts of data
}

func newReader(data []byte, depth int) *reader {
	return &reader{source: source{data: data}, depth: depth}
}

// descend makes the reader read what an extension holds, until ascend gets the result.
func (r *reader) descend(data []byte) source {
	outer := r.source
	r.source = source{data: data}
	return outer
}

// ascend returns err, or else checks that all of the extension has been read.
func (r *reader) ascend(outer source, err error) error {
	if err == nil {
		err = r.end()
	}
	r.source = outer
	return err
}

func errShort() error { return faultf("the data ends too soon") }

// peek is what comes next. It's kindInvalid at the end, and for a byte that begins no value.
func (r *reader) peek() kind {
	if r.at >= len(r.data) {
		return kindInvalid
	}
	return kinds[r.data[r.at]]
}

// invalid says why peek has given kindInvalid.
func (r *reader) invalid() error {
	if r.at >= len(r.data) {
		return errShort()
	}
	return faultf("byte %d is %#x, which begins no value", r.at, r.data[r.at])
}

func (r *reader) left() int { return len(r.data) - r.at }

// end checks that nothing is left.
func (r *reader) end() error {
	if r.left() != 0 {
		return faultf("%d bytes follow after the value", r.left())
	}
	return nil
}

func errTooDeep() error { return faultf("nested deeper than %d", MaxDepth) }

func (r *reader) enter() error {
	if r.depth >= MaxDepth {
		return errTooDeep()
	}
	r.depth++
	return nil
}

func (r *reader) leave() { r.depth-- }

// take gives the next n bytes.
func (r *reader) take(n uint64) ([]byte, error) {
	if n > uint64(r.left()) { //nolint:gosec // it's never negative
		return nil, errShort()
	}
	start := r.at
	r.at += int(n) //nolint:gosec // it was just bounded
	return r.data[start:r.at:r.at], nil
}

// keep gives a part of the data for a decoded value. A small part is always copied, since it
// would keep all of the data in memory.
func (r *reader) keep(part []byte) []byte {
	if r.owned && len(part) > len(r.data)/2 {
		return part
	}
	return append([]byte{}, part...)
}

// word reads a value's first byte, and gives the number of width bytes that follows it.
func (r *reader) word(width int) (uint64, error) {
	b := r.data[r.at+1:]
	if len(b) < width {
		return 0, errShort()
	}
	r.at += 1 + width
	switch width {
	case 1:
		return uint64(b[0]), nil
	case 2:
		return uint64(binary.BigEndian.Uint16(b)), nil
	case 4:
		return uint64(binary.BigEndian.Uint32(b)), nil
	}
	return binary.BigEndian.Uint64(b), nil
}

// bytes reads a str or bin.
func (r *reader) bytes() (_ []byte, err error) {
	k := r.peek()
	if k != kindString && k != kindBytes {
		return nil, errShort()
	}
	var n uint64
	switch c := r.data[r.at]; {
	case c <= msgpcode.FixedStrHigh:
		n = uint64(c & msgpcode.FixedStrMask)
		r.at++
	case k == kindString:
		n, err = r.word(1 << (c - msgpcode.Str8))
	default:
		n, err = r.word(1 << (c - msgpcode.Bin8))
	}
	if err != nil {
		return nil, err
	}
	return r.take(n)
}

// text reads a str, and checks that it's UTF-8.
func (r *reader) text() ([]byte, error) {
	b, err := r.bytes()
	if err == nil && !isUTF8(b) {
		return nil, errNotUTF8()
	}
	return b, err
}

func errNotUTF8() error { return faultf("a string isn't UTF-8") }

func (r *reader) string() (string, error) {
	b, err := r.text()
	return string(b), err
}

func (r *reader) arrayLen() (int, error) { return r.length(kindArray, msgpcode.Array16, 1) }
func (r *reader) mapLen() (int, error)   { return r.length(kindMap, msgpcode.Map16, 2) }

// length reads the length of an array or a map of which each entry takes at least the given number of
// bytes. code16 begins the form with a length of 16 bits.
func (r *reader) length(k kind, code16 byte, entry uint64) (_ int, err error) {
	if r.peek() != k {
		return 0, errShort()
	}
	var n uint64
	if c := r.data[r.at]; c < code16 {
		n = uint64(c & msgpcode.FixedArrayMask)
		r.at++
	} else {
		n, err = r.word(2 << (c - code16))
	}
	if err != nil || n*entry > uint64(r.left()) { //nolint:gosec // it's never negative
		return 0, errShort()
	}
	return int(n), nil //nolint:gosec // it was just bounded
}

// enterArray reads an array's length. Unless it fails, leave must follow.
func (r *reader) enterArray() (int, error) {
	n, err := r.arrayLen()
	if err != nil {
		return 0, err
	}
	return n, r.enter()
}

// enterMap reads a map's length. Unless it fails, leave must follow.
func (r *reader) enterMap() (int, error) {
	n, err := r.mapLen()
	if err != nil {
		return 0, err
	}
	return n, r.enter()
}

// pair begins a pair of key and value in a codeMap.
func (r *reader) pair(i int) error {
	if two, err := r.arrayLen(); err != nil || two != 2 {
		return atIndex(faultf("expected a pair of key and value"), i)
	}
	return nil
}

// ext reads the code and the data of the extension that comes next.
func (r *reader) ext() (_ int8, _ []byte, err error) {
	var n uint64
	if c := r.data[r.at]; c >= msgpcode.FixExt1 {
		n = 1 << (c - msgpcode.FixExt1)
		r.at++
	} else if n, err = r.word(1 << (c - msgpcode.Ext8)); err != nil {
		return 0, nil, err
	}
	b, err := r.take(1 + n)
	if err != nil {
		return 0, nil, err
	}
	return int8(b[0]), b[1:], nil //nolint:gosec // two's complement
}

// extOf reads an extension with this code. It reports false for anything else, and has read nothing then.
func (r *reader) extOf(code int8) ([]byte, bool) {
	if r.peek() != kindExt {
		return nil, false
	}
	start := r.at
	got, data, err := r.ext()
	if err != nil || got != code {
		r.at = start
		return nil, false
	}
	return data, true
}

// int reads an int that an int64 holds. It reports false for anything else, and has read nothing then.
func (r *reader) int() (int64, bool) {
	n, size := intAt(r.data[r.at:])
	r.at += size
	return n, size > 0
}

// bool reads the bool that comes next.
func (r *reader) bool() bool {
	r.at++
	return r.data[r.at-1] == msgpcode.True
}

// float64 reads the float 64 that comes next.
func (r *reader) float64() (float64, error) {
	n, err := r.word(8)
	return math.Float64frombits(n), err
}

// number reads nil, a bool or a number.
func (r *reader) number(k kind) (any, error) {
	switch k { //nolint:exhaustive // the others are ints
	case kindNil:
		r.at++
		return nil, nil
	case kindBool:
		return r.bool(), nil
	case kindFloat32:
		n, err := r.word(4)
		return math.Float32frombits(uint32(n)), err //nolint:gosec // four bytes
	case kindFloat64:
		return r.float64()
	}
	if n, ok := r.int(); ok {
		return n, nil
	}
	return r.word(8) // It's beyond an int64, or cut off.
}

// shape reads the lengths of an array's dimensions.
func (r *reader) shape() ([]int, error) {
	n, err := r.arrayLen()
	if err != nil || n > maxDimensions {
		return nil, faultf("malformed shape")
	}
	shape := make([]int, n)
	for i := range shape {
		length, ok := r.int()
		if !ok || length < 0 || length > math.MaxInt32*64 {
			return nil, faultf("malformed shape")
		}
		shape[i] = int(length)
	}
	return shape, nil
}

// skip passes over a value.
func (r *reader) skip() (err error) {
	switch k := r.peek(); k {
	case kindInvalid:
		return r.invalid()
	case kindArray:
		return r.skipEach(r.enterArray())
	case kindMap:
		n, err := r.enterMap()
		return r.skipEach(2*n, err)
	case kindExt:
		_, _, err = r.ext()
	case kindString, kindBytes:
		_, err = r.bytes()
	case kindFloat64:
		_, err = r.float64()
	case kindNil, kindBool, kindInt, kindFloat32:
		if _, ok := r.int(); !ok {
			_, err = r.number(k)
		}
	}
	return err
}

// skipEach passes over the n values of a container that has been entered, unless that has failed.
func (r *reader) skipEach(n int, err error) error {
	if err != nil {
		return err
	}
	defer r.leave()
	for range n {
		if err := r.skip(); err != nil {
			return err
		}
	}
	return nil
}
