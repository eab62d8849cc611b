//go:build unix

package assembly_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const catchingAdapter = `
from snakepit import Context, errors, tool

@tool
def catch(ctx: Context, name: str, kind: str) -> str:
    try:
        ctx.call(name)
    except getattr(errors, kind) as e:
        return f"{e} {e.exception and e.exception.message}"

@tool
async def catch_async(ctx: Context, name: str, kind: str) -> str:
    try:
        await ctx.acall(name)
    except getattr(errors, kind) as e:
        return str(e)
`

func TestHiddenErrorOfAHostToolIsCaughtAsEitherClass(t *testing.T) {
	t.Parallel()
	for door, sp := range doorsTo(t, catchingAdapter) {
		failing := func(context.Context, struct{}) (int, error) { return 0, errors.New("password hunter2") }
		if err := snakepit.Handle(t.Context(), sp, door, failing); err != nil {
			t.Fatal(err)
		}
		for _, tool := range []string{"catch", "catch_async"} {
			for _, kind := range []string{"ToolFailedError", "InternalError"} {
				got := resultOf[string](t, sp, tool, map[string]any{"name": door, "kind": kind})
				if !strings.Contains(got, "internal error") || strings.Contains(got, "hunter2") {
					t.Errorf("%s: %s with except %s got %q", door, tool, kind, got)
				}
			}
		}
		err := sp.Call(t.Context(), "catch", map[string]any{"name": door, "kind": "DeniedError"}, nil)
		if errdefs.ReasonOf(err) != errdefs.Internal || errdefs.Of(err).Exception != nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: an error that the tool doesn't catch is %#v", door, err)
		}
	}
}
