//go:build unix

package assembly_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// occupied starts a call that holds the only worker, and returns when it runs.
func occupied(t *testing.T, sp snakepit.Caller) (free func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	running, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		begun := snakepit.OnProgress(func(snakepit.Progress) { close(running) })
		_ = sp.Call(ctx, "report_and_spin", nil, nil, begun)
	}()
	<-running
	return func() { cancel(); <-ended }
}

func TestCallThatOnlyWaitedHasNotRun(t *testing.T) {
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			defer occupied(t, sp)() // both workers
			defer occupied(t, sp)()
			inCtx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			for way, err := range map[string]error{
				"context": sp.Call(inCtx, "add", map[string]any{"a": 1}, nil),
				"option":  sp.Call(t.Context(), "add", map[string]any{"a": 1}, nil, snakepit.Timeout(200*time.Millisecond)),
				"stream":  last(sp.Stream(t.Context(), "count", map[string]any{"n": 1}, snakepit.Timeout(200*time.Millisecond))),
			} {
				if errdefs.ReasonOf(err) != errdefs.Deadline || errdefs.MayHaveRun(err) {
					t.Errorf("%s: %v, want deadline that hasn't run", way, err)
				}
			}
		})
	}
}

func TestCallWhoseTimeIsOverRunsNothing(t *testing.T) {
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			over := snakepit.Timeout(time.Until(time.Now().Add(-time.Second)))
			for way, err := range map[string]error{
				"call":   sp.Call(t.Context(), "add", map[string]any{"a": 1}, nil, over),
				"stream": last(sp.Stream(t.Context(), "count", map[string]any{"n": 1}, over)),
			} {
				if errdefs.ReasonOf(err) != errdefs.Deadline || errdefs.MayHaveRun(err) {
					t.Errorf("%s: %v, want deadline that hasn't run", way, err)
				}
			}
			if err := sp.Call(t.Context(), "add", map[string]any{"a": 1}, nil, snakepit.Timeout(0)); err != nil {
				t.Errorf("no timeout: %v", err)
			}
		})
	}
}

func TestErrorHasTheCauseOfItsContext(t *testing.T) {
	why := errors.New("the user has closed the page")
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			for way, run := range map[string]func(context.Context) error{
				"call":   func(ctx context.Context) error { return sp.Call(ctx, "spin", nil, nil) },
				"stream": func(ctx context.Context) error { return last(sp.Stream(ctx, "spin", nil)) },
				"input": func(ctx context.Context) error {
					return sp.Call(ctx, "total", nil, nil, snakepit.Input(func(func(int, error) bool) { <-ctx.Done() }))
				},
			} {
				late, free := context.WithTimeoutCause(t.Context(), 100*time.Millisecond, why)
				wantCause(t, way, run(late), why, context.DeadlineExceeded)
				free()

				left, cancel := context.WithCancelCause(t.Context())
				timer := time.AfterFunc(100*time.Millisecond, func() { cancel(why) })
				wantCause(t, way, run(left), why, context.Canceled)
				timer.Stop()
			}
		})
	}
}

func wantCause(t *testing.T, way string, err, why, class error) {
	t.Helper()
	if !errors.Is(err, why) || !errors.Is(err, class) || strings.Count(err.Error(), why.Error()) != 1 {
		t.Errorf("%s: %v, want %v because %v", way, err, class, why)
	}
}
