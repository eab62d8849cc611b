package rpc

import (
	"testing"
)

func TestAFrameIsPutOnlyBetweenOthers(t *testing.T) {
	t.Parallel()
	const settings, data = "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x03\x00\x01\x00\x00\x00\x01abc"
	written := settings + data + data + settings
	ends := map[int]bool{len(settings): true, len(settings + data): true, len(settings + data + data): true, len(written): true}
	for size := 1; size <= len(written); size++ {
		var f frameCounter
		for at := 0; at < len(written); {
			if f.between() != ends[at] {
				t.Errorf("pieces of %d bytes, after %d: between is %t", size, at, f.between())
			}
			next := min(at+size, len(written))
			f.add([]byte(written[at:next]))
			at = next
		}
		if !f.between() {
			t.Errorf("pieces of %d bytes: not between frames at the end", size)
		}
	}
}
