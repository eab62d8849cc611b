package values_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/values"
)

// asScalars compares an array that is read at once with its elements read one by one.
func asScalars[T values.Number | int | uint](t *testing.T, a values.Array) {
	t.Helper()
	var all []T
	err := a.Decode(&all)
	size := len(a.Data) / a.Shape[0]
	for i := range a.Shape[0] {
		var one T
		s := values.Scalar{DType: a.DType, Data: a.Data[i*size : (i+1)*size]}
		oneErr := values.Decode(encode(t, s), &one)
		switch {
		case oneErr != nil && (err == nil || err.Error() != fmt.Sprintf("$[%d]%s", i, oneErr.Error()[1:])):
			t.Errorf("%v into %T: %v; element %d: %v", s, all, err, i, oneErr)
			return
		case oneErr != nil:
			return
		case err == nil && fmt.Sprint(all[i]) != fmt.Sprint(one):
			t.Errorf("%v into %T: %v, and by itself %v", s, all, all[i], one)
		}
	}
	if err != nil {
		t.Errorf("%s into %T: %v, but each element fits", a.DType, all, err)
	}
}

func TestArraysAreReadAsTheirElementsAre(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 4))
	for _, dtype := range []string{"|b1", "|i1", "|u1", "<i2", ">i2", "<u2", "<i4", "<u4", ">u4", "<i8", ">i8", "<u8", "<f2", ">f2", "<f4", ">f4", "<f8", ">f8", "<c8", "<c16"} {
		size := 0
		if _, err := fmt.Sscan(dtype[2:], &size); err != nil {
			t.Fatal(err)
		}
		for range 60 {
			data := make([]byte, 3*size)
			for i := range data {
				data[i] = pick(&source{Rand: r}, 0, 0, 0, 1, 0x3f, 0x43, 0x80, 0xf0, 0xff, byte(r.Uint32()))
			}
			if dtype == "|b1" {
				data = []byte{1, 0, 1}
			}
			a := values.Array{DType: dtype, Shape: []int{3}, Data: data}
			asScalars[bool](t, a)
			asScalars[int](t, a)
			asScalars[int8](t, a)
			asScalars[int32](t, a)
			asScalars[int64](t, a)
			asScalars[uint](t, a)
			asScalars[uint8](t, a)
			asScalars[uint16](t, a)
			asScalars[uint64](t, a)
			asScalars[float32](t, a)
			asScalars[float64](t, a)
			asScalars[complex64](t, a)
			asScalars[complex128](t, a)
		}
	}
}
