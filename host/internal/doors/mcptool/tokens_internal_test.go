package mcptool

import (
	"math"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestFileIsFoundAfterEachFormOfValue(t *testing.T) {
	t.Parallel()
	before := []any{nil, true, 1, -1, 200, -100, 1000, -1000, 1 << 20, -1 << 20, 1 << 40, -1 << 40, uint64(math.MaxUint64), float32(1), 1.5, values.UUID{0xc4}}
	for _, n := range []int{0, 1, 2, 4, 8, 20, 200, 300, 70_000} {
		pairs := make(values.Map, n)
		before = append(before, strings.Repeat("Ā", n), make([]any, n), pairs, values.Ext{Code: 77, Data: []byte(strings.Repeat("\xc4", n))})
	}
	for i, v := range before {
		for _, last := range []any{"text", []byte("x"), values.File{Name: "a"}, values.Tuple{values.ByteArray("x")}} {
			data, err := values.Encode([]any{v, last})
			if got := hasFiles(data); err != nil || got != (last != "text") || valueSize(append(data, 0)) != len(data) {
				t.Errorf("value %d before a %T: %t, error %v", i, last, got, err)
			}
		}
	}
}
