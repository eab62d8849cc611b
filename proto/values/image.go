package values

import (
	"image"
	"image/draw"
	"reflect"
)

// asImages gives the value of a field for images in a form that Python reads as such. depth is the
// number of lists around it.
func asImages(v any, depth int) any {
	value := reflect.ValueOf(v)
	if v == nil || value.Kind() == reflect.Pointer && value.IsNil() {
		return nil
	}
	switch v := v.(type) {
	case []byte: // a file
		if v == nil {
			return nil
		}
		return v
	case image.Image:
		return pixelsOf(v)
	case *[]any:
		return asImages(*v, depth)
	case []any:
		if depth > 1 {
			return v
		}
		images := make([]any, len(v))
		for i, item := range v {
			images[i] = asImages(item, depth+1)
		}
		return images
	}
	return packed(value)
}

// pixelsOf gives an image as grey of 8 or 16 bits, as RGB, or as RGBA if a pixel isn't opaque.
func pixelsOf(from image.Image) Array {
	bounds := from.Bounds()
	height, width := bounds.Dy(), bounds.Dx()
	switch from.(type) {
	case *image.Gray:
		to := image.NewGray(bounds)
		draw.Draw(to, bounds, from, bounds.Min, draw.Src)
		return Array{DType: "|u1", Shape: []int{height, width}, Data: to.Pix}
	case *image.Gray16:
		to := image.NewGray16(bounds)
		draw.Draw(to, bounds, from, bounds.Min, draw.Src)
		for i := 0; i < len(to.Pix); i += 2 { // Pillow can do little with big-endian pixels
			to.Pix[i], to.Pix[i+1] = to.Pix[i+1], to.Pix[i]
		}
		return Array{DType: "<u2", Shape: []int{height, width}, Data: to.Pix}
	}
	to := image.NewNRGBA(bounds)
	draw.Draw(to, bounds, from, bounds.Min, draw.Src)
	if !to.Opaque() {
		return Array{DType: "|u1", Shape: []int{height, width, 4}, Data: to.Pix}
	}
	colours := to.Pix[:0]
	for i := 0; i < len(to.Pix); i += 4 {
		colours = append(colours, to.Pix[i:i+3]...)
	}
	return Array{DType: "|u1", Shape: []int{height, width, 3}, Data: colours}
}
