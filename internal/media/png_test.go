package media_test

import (
	"bytes"
	"image/color"
	"image/png"
	"testing"

	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestOnlyPixelsBecomeAPicture(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		dtype string
		shape []int
		data  []byte
		last  color.Color // nil: no picture
	}{
		{"|u1", []int{1, 2}, []byte{1, 2}, color.Gray{2}},
		{"|b1", []int{2, 1}, []byte{0, 1}, color.Gray{255}},
		{"<u2", []int{1, 1}, []byte{1, 2}, color.Gray16{0x0201}},
		{">u2", []int{1, 1}, []byte{1, 2}, color.Gray16{0x0102}},
		{"|u1", []int{1, 1, 2}, []byte{1, 2}, color.NRGBA{1, 1, 1, 2}},
		{"|u1", []int{1, 2, 3}, []byte{1, 2, 3, 4, 5, 6}, color.RGBA{4, 5, 6, 255}},
		{"|u1", []int{1, 1, 4}, []byte{1, 2, 3, 4}, color.NRGBA{1, 2, 3, 4}},
		{"|u1", []int{1, 1, 5}, []byte{1, 2, 3, 4, 5}, nil},
		{"|u1", []int{2, 2, 0}, nil, nil},
		{"<f4", []int{1, 1}, []byte{1, 2, 3, 4}, nil},
	} {
		payload, err := values.Encode(values.Array{DType: c.dtype, Shape: c.shape, Data: c.data})
		if err != nil {
			t.Fatal(err)
		}
		var last color.Color
		if picture, err := png.Decode(bytes.NewReader(media.PNG(payload))); err == nil {
			last = picture.At(c.shape[1]-1, c.shape[0]-1)
		}
		if last != c.last {
			t.Errorf("%s %v: the last pixel is %v, want %v", c.dtype, c.shape, last, c.last)
		}
	}
}

func TestShapeBeyondItsDataIsNoPicture(t *testing.T) {
	t.Parallel()
	const array = "\x93\xa3|u1\x93\x09\x09\x03\xc4\x01\x00" // (9, 9, 3), with one byte
	if media.PNG(append([]byte{0xc7, byte(len(array)), 14}, array...)) != nil {
		t.Error("it has become a picture")
	}
}
