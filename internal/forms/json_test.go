package forms_test

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/proto/values"
)

func encode(t *testing.T, v any) []byte {
	t.Helper()
	data, err := values.Encode(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func jsonText(text string) values.Ext { return values.Ext{Code: 23, Data: []byte(text)} }

func TestTextOfAWorkerIsHandedThroughWithoutACopy(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 2, 3, 4, 8, 16, 255, 256, 1 << 16} {
		text := strings.Repeat("1", size)
		payload := encode(t, jsonText(text))
		got, err := forms.JSON(payload, values.ToJSON)
		if err != nil || string(got) != text || &got[size-1] != &payload[len(payload)-1] {
			t.Errorf("%d bytes: got %d, %v", size, len(got), err)
		}
	}
}

func TestListOfChunksMayMixTextWithEveryOtherValue(t *testing.T) {
	t.Parallel()
	others := []any{
		nil, true, 1, -1, 200, -200, 1 << 20, -1 << 20, math.MaxInt64, math.MinInt64, float32(0.5), 0.1,
		values.UUID{},
		values.Decimal("1.5"),
		map[string]any{"a": []any{1, "b"}},
		make([]any, 16), make([]any, 1<<16),
		map[int]int{0: 0, 1: 0, 2: 0, 3: 0, 4: 0, 5: 0, 6: 0, 7: 0, 8: 0, 9: 0, 10: 0, 11: 0, 12: 0, 13: 0, 14: 0, 15: 0},
	}
	for _, size := range []int{0, 31, 32, 256, 1 << 16} {
		others = append(others, strings.Repeat("x", size), make([]byte, size))
	}
	for i, other := range others {
		alone, _ := values.ToJSON(encode(t, other))
		got, err := forms.JSON(encode(t, []any{other, jsonText(`{"a":1}`), other}), values.ToJSON)
		if want := `[` + string(alone) + `,{"a":1},` + string(alone) + `]`; err != nil || string(got) != want {
			t.Errorf("value %d: %.80s, %v", i, got, err)
		}
	}
}

func TestTextCountsOnlyAsAWholeResultOrChunk(t *testing.T) {
	t.Parallel()
	for _, v := range []any{map[string]any{"a": jsonText("x")}, []any{[]any{jsonText("x")}}, []any{}} {
		want, _ := values.ToJSON(encode(t, v))
		if got, err := forms.JSON(encode(t, v), values.ToJSON); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

func TestResultThatIsCutShortIsAnError(t *testing.T) {
	t.Parallel()
	payload := encode(t, []any{jsonText("[1,2]"), map[string]any{"a": strings.Repeat("x", 300)}, jsonText("100")})
	for end := 1; end < len(payload); end++ {
		if got, err := forms.JSON(payload[:end], values.ToJSON); err == nil {
			t.Errorf("%d of %d bytes give %.80s", end, len(payload), got)
		}
	}
}
