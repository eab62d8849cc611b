package media

import (
	"bytes"
	"image"
	"image/png"

	"github.com/snakepit-go/snakepit/proto/values"
)

// PNGType is the type of what PNG returns.
const PNGType = "image/png"

// PNG encodes an array of the shape (height, width) or (height, width, channels). One channel is grey,
// of bools, uint8 or uint16. Two to four channels of uint8 are grey with alpha, RGB and RGBA.
// PNG returns nil for any other payload.
func PNG(payload []byte) []byte {
	var result any
	if values.Decode(payload, &result) != nil {
		return nil
	}
	a, ok := result.(values.Array)
	if !ok || len(a.Data) == 0 || len(a.Shape) < 2 || len(a.Shape) > 3 {
		return nil
	}
	var file bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestSpeed}
	if picture := pictureOf(a); picture == nil || encoder.Encode(&file, picture) != nil {
		return nil
	}
	return file.Bytes()
}

func pictureOf(a values.Array) image.Image {
	bounds := image.Rect(0, 0, a.Shape[1], a.Shape[0])
	if len(a.Shape) == 2 || a.Shape[2] == 1 {
		return grey(a, bounds)
	}
	channels := a.Shape[2]
	if a.DType != "|u1" || channels > 4 {
		return nil
	}
	picture := image.NewNRGBA(bounds)
	for i := range bounds.Dx() * bounds.Dy() {
		from, to := a.Data[i*channels:][:channels], picture.Pix[i*4:][:4]
		if channels == 2 {
			to[0], to[1], to[2], to[3] = from[0], from[0], from[0], from[1]
			continue
		}
		to[3] = 0xff
		copy(to, from)
	}
	return picture
}

func grey(a values.Array, bounds image.Rectangle) image.Image {
	switch a.DType {
	case "|u1":
		return &image.Gray{Pix: a.Data, Stride: bounds.Dx(), Rect: bounds}
	case ">u2":
		return &image.Gray16{Pix: a.Data, Stride: 2 * bounds.Dx(), Rect: bounds}
	case "<u2":
		picture := image.NewGray16(bounds)
		for i, b := range a.Data {
			picture.Pix[i^1] = b
		}
		return picture
	case "|b1":
		picture := image.NewGray(bounds)
		for i, b := range a.Data {
			picture.Pix[i] = min(b, 1) * 0xff
		}
		return picture
	}
	return nil
}
