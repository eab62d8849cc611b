package inprocess_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type arguments = map[string]any

// caller has an engine with one fake worker.
type caller struct {
	*inprocess.Caller

	started chan driver.Invocation // gets each call that reaches the worker
}

func newCaller(t *testing.T) caller {
	t.Helper()
	return newLoggingCaller(t, nil)
}

func newLoggingCaller(t *testing.T, log hclog.Logger) caller {
	t.Helper()
	started := make(chan driver.Invocation, 100)
	report := drivertest.Tool{Tool: driver.Tool{Name: "report"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		return []byte{7}, c.Report(ctx, driver.Progress{Done: 1, Total: 2, Message: "half"})
	}}
	launcher := &drivertest.Launcher{Tools: append(drivertest.ContractTools(), report), Slots: 4, OnStart: func(_ *drivertest.Worker, inv driver.Invocation) error {
		started <- inv
		return nil
	}}
	engine, err := host.New(host.Config{Launcher: launcher, Logger: log, Pools: []pool.Config{{Name: "ml", Size: 1, Command: driver.Command{Path: "fake"}}}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = engine.Run(t.Context()) })
	if err := engine.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return caller{&inprocess.Caller{Engine: engine}, started}
}

func wantReason(t *testing.T, what string, err error, want errdefs.Reason) {
	t.Helper()
	if err == nil || errdefs.ReasonOf(err) != want {
		t.Errorf("%s: got %v, want %s", what, err, want)
	}
}

func (c caller) wantNoCallRuns(t *testing.T) {
	t.Helper()
	synctest.Wait()
	if busy := c.Engine.Status().Pools[0].Busy; busy != 0 {
		t.Errorf("%d calls still run", busy)
	}
}

func (c caller) numbers(t *testing.T, tool string, in any) (all []int, err error) {
	t.Helper()
	for chunk, err := range c.Stream(t.Context(), tool, in) {
		var n int
		if err == nil {
			err = chunk.Decode(&n)
		}
		if err != nil {
			return all, err
		}
		all = append(all, n)
	}
	return all, nil
}

func TestCallersAtOnceEachGetTheirOwnResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		var callers sync.WaitGroup
		for i := range 20 {
			callers.Go(func() {
				want := slices.Repeat([]byte{byte(i)}, i<<13+1) // large arguments travel in parts
				var got []byte
				if err := c.Call(t.Context(), "echo", arguments{"value": want}, &got); err != nil || !slices.Equal(got, want) {
					t.Errorf("caller %d got %d bytes, %v", i, len(got), err)
				}
			})
		}
		callers.Wait()
	})
}

func TestValuesThatDoNotFitHaveTheirReasons(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		wantReason(t, "a function as argument", c.Call(t.Context(), "echo", arguments{"value": func() {}}, nil), errdefs.InvalidArguments)
		if len(c.started) > 0 {
			t.Error("the tool has run")
		}
		wantReason(t, "text into a number", c.Call(t.Context(), "echo", arguments{"value": "text"}, new(int)), errdefs.InvalidResult)
	})
}

func TestOptionsReachTheEngineAndTheWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		err := c.Call(t.Context(), "echo", nil, nil, snakepit.Session("cart"), snakepit.Timeout(time.Hour), snakepit.Metadata(map[string]string{"k": "v"}))
		if err != nil {
			t.Fatal(err)
		}
		if got := <-c.started; got.Session != "cart" || time.Until(got.Deadline) != time.Hour || got.Metadata["k"] != "v" || !got.Tables || got.Stream {
			t.Errorf("got %+v", got)
		}
		wantReason(t, "Pool", c.Call(t.Context(), "echo", nil, nil, snakepit.Pool("absent")), errdefs.PoolNotFound)
		wantReason(t, "MustExist", c.Call(t.Context(), "echo", nil, nil, snakepit.Session("absent"), snakepit.MustExist()), errdefs.SessionNotFound)
		wantReason(t, "Timeout", c.Call(t.Context(), "wait", nil, nil, snakepit.Timeout(time.Second)), errdefs.Deadline)
		c.wantNoCallRuns(t)
	})
}

func TestCallThatRepeatsAnIDDoesNotRunAndOneWithOtherArgumentsConflicts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		for range 2 {
			var got int
			if err := c.Call(t.Context(), "echo", arguments{"value": 7}, &got, snakepit.CallID("order")); err != nil || got != 7 {
				t.Errorf("got %d, %v", got, err)
			}
		}
		wantReason(t, "other arguments", c.Call(t.Context(), "echo", arguments{"value": 8}, nil, snakepit.CallID("order")), errdefs.Conflict)
		if len(c.started) != 1 {
			t.Errorf("it ran %d times", len(c.started))
		}
	})
}

func TestProgressGoesToItsFunctionAndIsNoChunk(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		var reports []snakepit.Progress
		err := c.Call(t.Context(), "report", nil, nil, snakepit.OnProgress(func(p snakepit.Progress) { reports = append(reports, p) }))
		if err != nil || !slices.Equal(reports, []snakepit.Progress{{Done: 1, Total: 2, Message: "half"}}) {
			t.Errorf("got %v, %v", reports, err)
		}
		if got, err := c.numbers(t, "report", nil); err != nil || !slices.Equal(got, []int{7}) {
			t.Errorf("the result as the only chunk: %v, %v", got, err)
		}
	})
}

func TestStreamGivesItsChunksOrItsError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		if got, err := c.numbers(t, "count", arguments{"n": 3}); err != nil || !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("got %v, %v", got, err)
		}
		_, err := c.numbers(t, "fail", arguments{"message": "no"})
		wantReason(t, "a tool that fails", err, errdefs.PythonException)
		_, err = c.numbers(t, "absent", nil)
		wantReason(t, "no such tool", err, errdefs.ToolNotFound)
	})
}

func TestLeavingAStreamStopsItsTool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		for _, err := range c.Stream(t.Context(), "count", arguments{"n": 1 << 30}) {
			if err != nil {
				t.Error(err)
			}
			break
		}
		c.wantNoCallRuns(t)
	})
}

func TestInputReachesTheToolAndItsErrorEndsTheCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		var sum int
		if err := c.Call(t.Context(), "total", nil, &sum, snakepit.InputOf(1, 2, 3)); err != nil || sum != 6 {
			t.Errorf("got %d, %v", sum, err)
		}
		broken := errors.New("the file broke")
		failing := func(yield func(int, error) bool) { _ = yield(1, nil) && yield(0, broken) }
		if err := c.Call(t.Context(), "total", nil, &sum, snakepit.Input(failing)); !errors.Is(err, broken) {
			t.Errorf("got %v", err)
		}
		c.wantNoCallRuns(t)
	})
}

func TestToolsAreListedWithTheirPoolsAndKinds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		all, err := c.Tools(t.Context())
		for _, want := range []snakepit.Tool{{Name: "count", Pool: "ml", Stream: true}, {Name: "total", Pool: "ml", InputStream: "numbers"}} {
			if err != nil || !slices.Contains(all, want) {
				t.Errorf("%+v isn't among %+v: %v", want, all, err)
			}
		}
	})
}

func TestRefusalComesBeforeEverythingThatIsAsked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t)
		refusal := errors.New("the host has ended")
		c.Refuse = func() error { return refusal }
		_, streamErr := c.numbers(t, "count", nil)
		_, toolsErr := c.Tools(t.Context())
		for i, err := range []error{c.Call(t.Context(), "echo", nil, nil), streamErr, toolsErr, c.Offer(t.Context(), answer("a")), c.Withdraw(t.Context(), "a")} {
			if !errors.Is(err, refusal) {
				t.Errorf("method %d: %v", i, err)
			}
		}
	})
}
