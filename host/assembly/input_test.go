//go:build unix

package assembly_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// gated is an input that gives 1, and then blocks until the test lets it go on.
type gated struct {
	more  chan struct{} // closed by the test
	taken chan bool     // whether another chunk was taken then
}

func newGated() *gated { return &gated{more: make(chan struct{}), taken: make(chan bool, 1)} }

func (g *gated) option() snakepit.CallOption {
	return snakepit.Input(func(yield func(int, error) bool) {
		if yield(1, nil) {
			<-g.more
			g.taken <- yield(2, nil)
		}
	})
}

// release lets a sequence go on whose call has ended.
func (g *gated) release(t *testing.T) {
	t.Helper()
	close(g.more)
	if <-g.taken {
		t.Error("a chunk was taken after the end of the call")
	}
}

// TestCallDoesNotWaitForAnInputThatBlocks would hang if a call did.
func TestCallDoesNotWaitForAnInputThatBlocks(t *testing.T) {
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			late := newGated()
			err := sp.Call(t.Context(), "total", nil, nil, late.option(), snakepit.Timeout(200*time.Millisecond))
			if errdefs.ReasonOf(err) != errdefs.Deadline {
				t.Errorf("%v, want deadline", err)
			}
			late.release(t)

			answered := newGated()
			first, err := snakepit.Call[int](t.Context(), sp, "first", nil, answered.option())
			if err != nil || first != 1 {
				t.Errorf("%d, %v", first, err)
			}
			answered.release(t)

			left := newGated()
			for _, err := range sp.Stream(t.Context(), "sums", nil, left.option()) {
				if err != nil {
					t.Error(err)
				}
				break
			}
			left.release(t)
		})
	}
}

func TestPanicInAnInputIsTheCallersToRecover(t *testing.T) {
	oops := errors.New("oops")
	panics := snakepit.Input(func(yield func(int, error) bool) {
		yield(1, nil)
		panic(oops) //nolint:forbidigo // it's what is tested
	})
	for name, sp := range callersBothWays(t) {
		for way, call := range map[string]func(){
			"call":   func() { _ = sp.Call(t.Context(), "total", nil, nil, panics) },
			"stream": func() { _ = last(sp.Stream(t.Context(), "sums", nil, panics)) },
		} {
			t.Run(name+" "+way, func(t *testing.T) {
				defer func() {
					p, ok := recover().(*snakepit.InputPanicError)
					if !ok || !errors.Is(p, oops) || !strings.Contains(string(p.Stack), "input_test.go") {
						t.Errorf("recovered %v, want the input's panic and its place", p)
					}
				}()
				call()
				t.Error("the call returned")
			})
		}
	}
}

// TestInputThatEndsItsGoroutineEndsTheCallers is for t.Fatal in an input.
func TestInputThatEndsItsGoroutineEndsTheCallers(t *testing.T) {
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			returned, ended := false, make(chan struct{})
			go func() {
				defer close(ended)
				_ = sp.Call(t.Context(), "total", nil, nil, snakepit.Input(func(func(int, error) bool) { runtime.Goexit() }))
				returned = true
			}()
			<-ended
			if returned {
				t.Error("the call returned")
			}
		})
	}
}

func TestPanicInOnProgressIsTheCallersToRecover(t *testing.T) {
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if r := recover(); r != "oops" {
					t.Errorf("recovered %v", r)
				}
			}()
			panics := snakepit.OnProgress(func(snakepit.Progress) { panic("oops") }) //nolint:forbidigo // it's what is tested
			err := sp.Call(t.Context(), "report", nil, nil, panics)
			t.Errorf("the call returned %v", err)
		})
	}
}

func last(seq func(func(snakepit.Chunk, error) bool)) (err error) {
	for _, e := range seq {
		err = e
	}
	return err
}

// lateContext ends, but the contexts that are derived from it don't notice: the moment after a
// cancel, drawn out.
type lateContext struct {
	context.Context //nolint:containedctx // it's a context

	ended atomic.Bool
}

func (c *lateContext) Err() error {
	if c.ended.Load() {
		return context.Canceled
	}
	return c.Context.Err()
}

func TestInputThatEndsWithItsContextIsNotComplete(t *testing.T) {
	for name, sp := range callersBothWays(t) {
		t.Run(name, func(t *testing.T) {
			for way, run := range map[string]func(context.Context, ...snakepit.CallOption) error{
				"call": func(ctx context.Context, o ...snakepit.CallOption) error {
					return sp.Call(ctx, "total", nil, nil, o...)
				},
				"stream": func(ctx context.Context, o ...snakepit.CallOption) error {
					return last(sp.Stream(ctx, "sums", nil, o...))
				},
			} {
				ctx := &lateContext{Context: t.Context()}
				half := snakepit.Input(func(yield func(int, error) bool) {
					yield(1, nil)
					ctx.ended.Store(true)
				})
				if err := run(ctx, half, snakepit.Timeout(300*time.Millisecond)); err == nil {
					t.Errorf("%s: the tool took half of its input for all of it", way)
				}
			}
		})
	}
}
