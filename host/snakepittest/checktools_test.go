package snakepittest_test

import (
	"context"
	"iter"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/snakepittest"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestFakesPassCheckToolsUnlessOneIsMissingOrHasOtherStreams(t *testing.T) {
	type args struct {
		Price values.Decimal `json:"price"`
	}
	const types = `{"args":{"kind":"struct","fields":[{"key":"price","type":{"kind":"decimal"}}]},"result":{"kind":"int"}}`
	sp := snakepittest.Start(t,
		snakepittest.Tool("cents", func(context.Context, args) (int, error) { return 0, nil }),
		snakepittest.Stream("coins", func(context.Context, args) iter.Seq2[int, error] { return nil }),
	)
	for _, c := range []struct {
		generated snakepit.Tool
		want      string
	}{
		{snakepit.Tool{Name: "cents", Types: types}, ""},
		{snakepit.Tool{Name: "coins", Types: types, Stream: true}, ""},
		{snakepit.Tool{Name: "coins", Types: types}, "a stream as its result"},
		{snakepit.Tool{Name: "notes", Types: types}, "no such tool"},
	} {
		got := ""
		if err := snakepit.CheckTools(t.Context(), sp, []snakepit.Tool{c.generated}); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "earlier SDK") {
			t.Errorf("%s: got %q, want %q", c.generated.Name, got, c.want)
		}
	}
}
