package values

import (
	"encoding/binary"
	"reflect"
)

// packed makes an [Array] of nested slices of numbers, which Python reads much faster than lists. It
// gives any other value as it is, also slices that are empty or differ in length.
func packed(v reflect.Value) any {
	var a Array
	first := reflect.Indirect(v)
	for first.Kind() == reflect.Slice && first.Len() > 0 && len(a.Shape) < MaxDepth {
		a.Shape = append(a.Shape, first.Len())
		first = first.Index(0)
	}
	a.DType = map[reflect.Kind]string{
		reflect.Bool: "|b1", reflect.Int8: "|i1", reflect.Int16: "<i2", reflect.Int32: "<i4", reflect.Int64: "<i8",
		reflect.Uint8: "|u1", reflect.Uint16: "<u2", reflect.Uint32: "<u4", reflect.Uint64: "<u8",
		reflect.Float32: "<f4", reflect.Float64: "<f8", reflect.Complex64: "<c8", reflect.Complex128: "<c16",
	}[first.Kind()]
	if a.DType == "" || len(a.Shape) == 0 || !appendRows(&a.Data, reflect.Indirect(v), a.Shape) {
		return v.Interface()
	}
	return a
}

// appendRows appends the numbers of v in C order, and reports whether v has the shape.
func appendRows(data *[]byte, v reflect.Value, shape []int) bool {
	if v.Len() != shape[0] {
		return false
	}
	if len(shape) == 1 {
		var err error
		*data, err = binary.Append(*data, binary.LittleEndian, v.Interface())
		return err == nil
	}
	for i := range v.Len() {
		if !appendRows(data, v.Index(i), shape[1:]) {
			return false
		}
	}
	return true
}
