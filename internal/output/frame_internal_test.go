package output

import (
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/proto/values"
)

func TestFrameIsPrintedAsATable(t *testing.T) {
	t.Parallel()
	numbers, err := values.ArrayOf([]int64{1, 2})
	if err != nil {
		t.Fatal(err)
	}
	frame := values.Table{
		Kind:  "pandas",
		Index: []values.Column{{Name: "day", Type: "object", Values: []any{time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC), "other"}}},
		Columns: []values.Column{
			{Name: "n", Type: "int64", Values: numbers},
			{Name: "text", Type: "str", Values: []any{"a\x1b[2J\nb", nil}},
			{Name: int64(7), Type: "object", Values: []any{map[string]any{"k": true}, 1.5}},
		},
	}
	var out strings.Builder
	if err := writeFrame(&out, frame); err != nil {
		t.Fatal(err)
	}
	const want = "" +
		"day                   n  text     7\n" +
		"2024-02-29T00:00:00Z  1  a\uFFFD[2J b  {\"k\":true}\n" +
		"other                 2  -        1.5\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

func TestLongFrameIsCut(t *testing.T) {
	t.Parallel()
	numbers, err := values.ArrayOf(make([]float64, maxRows+7))
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := writeFrame(&out, values.Table{Kind: "polars", Columns: []values.Column{{Name: "n", Type: "Float64", Values: numbers}}}); err != nil {
		t.Fatal(err)
	}
	if lines := strings.Split(strings.TrimSpace(out.String()), "\n"); len(lines) != maxRows+2 || !strings.HasPrefix(lines[maxRows+1], "… 7 rows more") {
		t.Errorf("%d lines, the last one %q", len(lines), lines[len(lines)-1])
	}
}
