package mcptool

import (
	"bytes"
	"iter"

	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/snakepit-go/snakepit/internal/msgpackhead"
)

// tokens splits well-formed msgpack. A token is the head of a list or a map, or else one whole value. A File is a whole value.
func tokens(data []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := data; len(rest) > 0; {
			size := tokenSize(rest)
			if rest[0] == fileHead[0] && bytes.HasPrefix(rest, []byte(fileHead)) {
				size = valueSize(rest)
			}
			if !yield(rest[:size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

// valueSize returns the size of the value with which data begins, with all its parts.
func valueSize(data []byte) int {
	_, rest, _ := msgpackhead.Cut(data) // A malformed value leaves no rest.
	return len(data) - len(rest)
}

// tokenSize returns the size of the head or the value with which data begins.
func tokenSize(data []byte) int {
	h, ok := msgpackhead.Of(data)
	if !ok {
		return len(data)
	}
	return int(h.Size + h.Content) //nolint:gosec // it lies within data
}

// extensionOf returns the code and the data of an extension. The code of any other value is zero.
func extensionOf(value []byte) (code int8, data []byte) {
	if len(value) == 0 || !msgpcode.IsExt(value[0]) {
		return 0, nil
	}
	h, ok := msgpackhead.Of(value)
	if !ok {
		return 0, nil
	}
	return int8(value[h.Size-1]), value[h.Size:][:h.Content] //nolint:gosec // two's complement
}
