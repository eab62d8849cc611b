package values

import (
	"encoding/binary"
	"math"
	"reflect"
)

// isPlainNumber reports whether t is one of Go's own types of numbers, or bool.
func isPlainNumber(t reflect.Type) bool {
	return t.PkgPath() == "" && reflect.Bool <= t.Kind() && t.Kind() <= reflect.Complex128 && t.Kind() != reflect.Uintptr
}

// copyNumbers sets a slice or a Go array of numbers to as many elements, without a
// detour. It reports false where it can't, or where an element doesn't fit. Then the elements
// are set one by one, which says what is wrong.
func (d dtype) copyNumbers(data []byte, v reflect.Value) bool {
	if !isPlainNumber(v.Type().Elem()) {
		return false
	}
	if v.Kind() == reflect.Array {
		if !v.CanAddr() {
			return false
		}
		v = v.Slice(0, v.Len())
	}
	if plain := reflect.SliceOf(v.Type().Elem()); v.Type() != plain {
		v = v.Convert(plain)
	}
	if d.order == binary.LittleEndian && d.copyWords(data, v.Interface()) {
		return true
	}
	switch out := v.Interface().(type) {
	case []float64:
		return convert(d, data, out)
	case []float32:
		return convert(d, data, out)
	case []int64:
		return convert(d, data, out)
	case []int:
		return convert(d, data, out)
	case []int32:
		return convert(d, data, out)
	case []int16:
		return convert(d, data, out)
	case []int8:
		return convert(d, data, out)
	case []uint:
		return convert(d, data, out)
	case []uint64:
		return convert(d, data, out)
	case []uint32:
		return convert(d, data, out)
	case []uint16:
		return convert(d, data, out)
	case []uint8:
		return convert(d, data, out)
	case []bool, []complex64, []complex128:
		if d.name[1:] != dtypeOfSlice(out)[1:] {
			return false
		}
		_, err := binary.Decode(data, d.order, out)
		return err == nil
	}
	return false
}

// dtypeOfSlice is [dtypeOf] for the types that have no [convert].
func dtypeOfSlice(s any) string {
	switch s.(type) {
	case []bool:
		return dtypeOf[bool]()
	case []complex64:
		return dtypeOf[complex64]()
	}
	return dtypeOf[complex128]()
}

// copyWords copies the most frequent elements where each of them fits: without a call for
// each, that's as fast as a copy.
func (d dtype) copyWords(data []byte, out any) bool {
	switch out := out.(type) {
	case []float64:
		switch {
		case d.is('f', 8):
			for i := range out {
				out[i] = math.Float64frombits(binary.LittleEndian.Uint64(data[8*i:]))
			}
			return true
		case d.is('f', 4):
			for i := range out {
				out[i] = float64(math.Float32frombits(binary.LittleEndian.Uint32(data[4*i:])))
			}
			return true
		}
	case []float32:
		if d.is('f', 4) {
			for i := range out {
				out[i] = math.Float32frombits(binary.LittleEndian.Uint32(data[4*i:]))
			}
			return true
		}
	case []int64:
		if d.is('i', 8) {
			for i := range out {
				out[i] = int64(binary.LittleEndian.Uint64(data[8*i:])) //nolint:gosec // two's complement
			}
			return true
		}
	case []int:
		if d.is('i', 8) && math.MaxInt == math.MaxInt64 {
			for i := range out {
				out[i] = int(binary.LittleEndian.Uint64(data[8*i:])) //nolint:gosec // two's complement
			}
			return true
		}
	case []uint8:
		return d.is('u', 1) && copy(out, data) == len(out)
	}
	return false
}

func (d dtype) is(kind byte, size int) bool { return d.kind == kind && d.size == size }

type realNumber interface {
	int | int8 | int16 | int32 | int64 | uint | uint8 | uint16 | uint32 | uint64 | float32 | float64
}

// exactly is up to where every integer is a float64.
const exactly = 1 << 53

// convert sets real numbers from elements of another type. It reports false at the first
// element that isn't surely the same number.
func convert[T realNumber](d dtype, data []byte, out []T) bool {
	switch {
	case d.kind == 'i' && d.size <= 8:
		return convertInts(d, data, out)
	case d.kind == 'u' && d.size <= 8:
		return convertUints(d, data, out)
	case d.kind == 'f' && d.size <= 8:
		return convertFloats(d, data, out)
	}
	return false
}

func convertInts[T realNumber](d dtype, data []byte, out []T) bool {
	for i := range out {
		var n int64
		switch b := data[i*d.size:]; d.size {
		case 1:
			n = int64(int8(b[0])) //nolint:gosec // two's complement, here and below
		case 2:
			n = int64(int16(d.order.Uint16(b))) //nolint:gosec // as above
		case 4:
			n = int64(int32(d.order.Uint32(b))) //nolint:gosec // as above
		case 8:
			n = int64(d.order.Uint64(b)) //nolint:gosec // as above
		default:
			return false
		}
		out[i] = T(n)
		if n > exactly || n < -exactly || int64(out[i]) != n || (out[i] < 0) != (n < 0) {
			return false
		}
	}
	return true
}

func convertUints[T realNumber](d dtype, data []byte, out []T) bool {
	for i := range out {
		var n uint64
		switch b := data[i*d.size:]; d.size {
		case 1:
			n = uint64(b[0])
		case 2:
			n = uint64(d.order.Uint16(b))
		case 4:
			n = uint64(d.order.Uint32(b))
		case 8:
			n = d.order.Uint64(b)
		default:
			return false
		}
		out[i] = T(n)
		if n > exactly || uint64(out[i]) != n || out[i] < 0 {
			return false
		}
	}
	return true
}

func convertFloats[T realNumber](d dtype, data []byte, out []T) bool {
	for i := range out {
		var f float64
		switch b := data[i*d.size:]; d.size {
		case 2:
			f = float64(halfFloat(d.order.Uint16(b)))
		case 4:
			f = float64(math.Float32frombits(d.order.Uint32(b)))
		case 8:
			f = math.Float64frombits(d.order.Uint64(b))
		default:
			return false
		}
		if !setReal(f, &out[i]) {
			return false
		}
	}
	return true
}

// setReal rounds a fraction to the nearest float32; every other number must fit exactly.
func setReal[T realNumber](f float64, out *T) bool {
	switch out := any(out).(type) {
	case *float64:
		*out = f
		return true
	case *float32:
		*out = float32(f)
		if float64(*out) == f {
			return true
		}
		// A number with a fraction may be rounded, but a whole number must be exact.
		return f != math.Trunc(f) && !math.IsInf(float64(*out), 0)
	}
	if f != math.Trunc(f) || f > exactly || f < -exactly {
		return false
	}
	*out = T(f)
	return float64(*out) == f
}
