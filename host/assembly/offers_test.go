//go:build unix

package assembly_test

import (
	"context"
	"errors"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type number struct {
	X int `json:"x"`
}

func double(_ context.Context, in number) (int, error) { return 2 * in.X, nil }

func TestBothDoorsTakeBackAHostTool(t *testing.T) {
	t.Parallel()
	both := callersBothWays(t)
	for name, sp := range both {
		if err := snakepit.Handle(t.Context(), sp, "double", double); err != nil {
			t.Fatal(err)
		}
		if got, err := snakepit.Call[int](t.Context(), sp, "ask", number{4}); err != nil || got != 8 {
			t.Errorf("%s: %d, %v", name, got, err)
		}
		for other, caller := range both {
			if err := snakepit.Withdraw(t.Context(), caller, "double"); other != name && errdefs.ReasonOf(err) != errdefs.ToolNotFound {
				t.Errorf("%s took back the tool of %s: %v", other, name, err)
			} else if other == name && err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		if err := sp.Call(t.Context(), "ask", number{4}, nil); errdefs.ReasonOf(err) != errdefs.ToolNotFound {
			t.Errorf("%s, after it was taken back: %v", name, err)
		}
	}
}

func TestHostToolLearnsItsCallersSessionAtBothDoors(t *testing.T) {
	t.Parallel()
	length := func(ctx context.Context, _ number) (int, error) { return len(snakepit.CallerSession(ctx)), nil }
	for name, sp := range callersBothWays(t) {
		if err := snakepit.Handle(t.Context(), sp, "double", length); err != nil {
			t.Fatal(err)
		}
		for _, tool := range []string{"ask", "double"} {
			for _, id := range []string{"ann", ""} {
				if got, err := snakepit.Call[int](t.Context(), sp, tool, number{4}, snakepit.Session(id)); err != nil || got != len(id) {
					t.Errorf("%s, %s in session %q: an id of %d bytes, %v", name, tool, id, got, err)
				}
			}
		}
		if err := snakepit.Withdraw(t.Context(), sp, "double"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestClosedHostSaysSo(t *testing.T) {
	t.Parallel()
	sp := start(t, config(t))
	for range 2 {
		if err := sp.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
	}
	ctx := t.Context()
	_, tools := sp.Tools(ctx)
	_, sessions := sp.Sessions(ctx, "")
	_, reload := sp.ReloadConfig(ctx)
	_, set := sp.SetPoolOverrides(ctx, "default", map[string]string{"workers": "3"})
	var stream error
	for _, err := range sp.Stream(ctx, "count", map[string]int{"n": 1}) {
		stream = err
	}
	for what, err := range map[string]error{
		"call": sp.Call(ctx, "echo", nil, nil), "stream": stream, "tools": tools, "sessions": sessions,
		"offer": snakepit.Handle(ctx, sp, "double", double), "withdraw": snakepit.Withdraw(ctx, sp, "double"),
		"reload": sp.Reload(ctx, "", nil), "kill": sp.KillWorker(ctx, "w"), "configuration": reload, "overrides": set,
	} {
		if errdefs.ReasonOf(err) != errdefs.Draining || errors.Is(err, context.Canceled) || errdefs.MayHaveRun(err) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
