package values

import (
	"encoding/binary"
	"math"
	"reflect"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// numbers is the fast path that reads an array of n numbers into a slice of one of the most frequent
// types. If a number needs the general path, it reports false and has read nothing.
func (d decoder) numbers(p *plan, v reflect.Value, n int) bool {
	to := v.Addr()
	if to.Type() != p.numbers {
		to = to.Convert(p.numbers) // the type has another name
	}
	data := d.data[d.at:]
	size := 0
	switch out := to.Interface().(type) {
	case *[]float64:
		*out, size = floatList(data, n)
	case *[]float32:
		*out, size = list(data, n, float32At)
	case *[]int64:
		*out, size = list(data, n, intAt)
	case *[]int:
		*out, size = list(data, n, func(b []byte) (int, int) {
			i, size := intAt(b)
			if int64(int(i)) != i {
				return 0, 0
			}
			return int(i), size
		})
	}
	d.at += size
	return size > 0
}

// widest is how many bytes a number of 64 bits takes in msgpack.
const widest = 9

// capFor returns the capacity of a slice for n numbers, but no more than the data can hold at their
// widest. If the numbers are narrower, the slice grows while they're read.
func capFor(n int, data []byte) int { return min(n, len(data)/widest+1) }

// floatList returns n floats and how many bytes they took. That size is 0 if a number needs the general
// path.
func floatList(data []byte, n int) ([]float64, int) {
	out, offset := make([]float64, 0, capFor(n, data)), 0
	for range n {
		if b := data[offset:]; len(b) >= widest && b[0] == msgpcode.Double {
			out = append(out, math.Float64frombits(binary.BigEndian.Uint64(b[1:])))
			offset += widest
			continue
		}
		f, size := otherFloatAt(data[offset:])
		if size == 0 {
			return nil, 0
		}
		out = append(out, f)
		offset += size
	}
	return out, offset
}

// list is floatList for other types; at reads one number and gives its size.
func list[T any](data []byte, n int, at func([]byte) (T, int)) ([]T, int) {
	out, offset := make([]T, 0, capFor(n, data)), 0
	for range n {
		number, size := at(data[offset:])
		if size == 0 {
			return nil, 0
		}
		out = append(out, number)
		offset += size
	}
	return out, offset
}

// otherFloatAt reads a float of 32 bits, or an int that is a float64 exactly.
func otherFloatAt(b []byte) (float64, int) {
	if len(b) >= 5 && b[0] == msgpcode.Float {
		return float64(math.Float32frombits(binary.BigEndian.Uint32(b[1:]))), 5
	}
	i, size := intAt(b)
	if i > exactly || i < -exactly {
		return 0, 0
	}
	return float64(i), size
}

// floatAt reads a number that is a float64 exactly.
func floatAt(b []byte) (float64, int) {
	if len(b) >= widest && b[0] == msgpcode.Double {
		return math.Float64frombits(binary.BigEndian.Uint64(b[1:])), widest
	}
	return otherFloatAt(b)
}

func float32At(b []byte) (out float32, size int) {
	f, size := floatAt(b)
	if !setReal(f, &out) {
		return 0, 0
	}
	return out, size
}

// intAt reads an int that an int64 holds.
func intAt(b []byte) (int64, int) {
	if len(b) == 0 {
		return 0, 0
	}
	c := b[0]
	if msgpcode.IsFixedNum(c) {
		return int64(int8(c)), 1 //nolint:gosec // two's complement, here and below
	}
	width := 0
	switch c {
	case msgpcode.Int8, msgpcode.Uint8:
		width = 1
	case msgpcode.Int16, msgpcode.Uint16:
		width = 2
	case msgpcode.Int32, msgpcode.Uint32:
		width = 4
	case msgpcode.Int64, msgpcode.Uint64:
		width = 8
	}
	if width == 0 || len(b) <= width {
		return 0, 0
	}
	if len(b) < widest { // so that the same eight bytes can be read for all widths
		b = append(make([]byte, 0, widest), b...)[:widest]
	}
	shift := 64 - 8*width
	n := binary.BigEndian.Uint64(b[1:])
	switch {
	case msgpcode.Int8 <= c && c <= msgpcode.Int64:
		return int64(n) >> shift, 1 + width //nolint:gosec // as above
	case n>>shift > math.MaxInt64:
		return 0, 0
	}
	return int64(n >> shift), 1 + width //nolint:gosec // it was just compared
}
