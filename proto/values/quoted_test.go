package values_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestQuotedNumberIsPlainTextToOtherReaders(t *testing.T) {
	data := encode(t, struct {
		N int `json:"n,string"`
	}{5})
	if want := []byte("\x81\xa1n\xdb\x00\x00\x00\x015"); !bytes.Equal(data, want) {
		t.Errorf("got % x, want % x", data, want)
	}
	for _, decode := range []func([]byte, any) error{msgpack.Unmarshal, values.Decode} {
		var got map[string]any
		if err := decode(data, &got); err != nil || !cmp.Equal(got, map[string]any{"n": "5"}) {
			t.Errorf("got %v, %v", got, err)
		}
	}
}
