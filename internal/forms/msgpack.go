package forms

import (
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/msgpackhead"
)

// extension returns the content of a value that is the extension with this code.
func extension(value []byte, code byte) (content []byte, ok bool) {
	if len(value) == 0 || !msgpcode.IsExt(value[0]) {
		return nil, false
	}
	h, ok := msgpackhead.Of(value)
	if !ok || value[h.Size-1] != code || h.Size+h.Content != uint64(len(value)) {
		return nil, false
	}
	return value[h.Size:], true
}

// items returns the encoded items of a value that is an array, one after the other, and their number.
func items(value []byte) (all []byte, count uint64, ok bool) {
	h, ok := msgpackhead.Of(value)
	if !ok || (!msgpcode.IsFixedArray(value[0]) && value[0] != msgpcode.Array16 && value[0] != msgpcode.Array32) {
		return nil, 0, false
	}
	return value[h.Size:], h.Items, true
}
