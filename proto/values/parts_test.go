package values_test

import (
	"bytes"
	"testing"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestPartsAreTheEncodingWithoutACopy(t *testing.T) {
	large := bytes.Repeat([]byte{1, 2}, 50_000)
	v := []any{large, "between", values.Array{DType: "|u1", Shape: []int{len(large)}, Data: large}, values.Tuple{large}, values.Arrow{IPC: large}, 1}
	want, _ := values.Encode(v)
	first, more, err := values.EncodeParts(v)
	if err != nil || !bytes.Equal(append(first, bytes.Join(more, nil)...), want) || &more[0][0] != &large[0] {
		t.Errorf("%d parts differ from the encoding, or are copies: %v", len(more), err)
	}
}

func TestOnlyOwnedDataIsKeptAndOnlyByItsLargestPart(t *testing.T) {
	data, _ := values.Encode([][]byte{{1}, bytes.Repeat([]byte{1}, 100)})
	var copied, owned [][]byte
	if values.Decode(data, &copied) != nil || values.DecodeOwned(data, &owned) != nil {
		t.Fatal("it isn't decoded")
	}
	clear(data)
	if copied[1][0] != 1 || owned[0][0] != 1 || owned[1][0] != 0 {
		t.Errorf("copied %v, owned %v", copied, owned)
	}
}
