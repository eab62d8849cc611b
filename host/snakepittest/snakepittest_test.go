package snakepittest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/snakepittest"
	"github.com/snakepit-go/snakepit/plugin/worker"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type none struct{}

// fails is a tool that returns an error.
func fails(name string, err error) worker.Tool {
	return snakepittest.Tool(name, func(context.Context, none) (any, error) { return nil, err })
}

// untilDone is a tool that goes on until its context ends. It says when it begins.
func untilDone(begun chan<- struct{}) worker.Tool {
	return snakepittest.Tool("wait", func(ctx context.Context, _ none) (any, error) {
		begun <- struct{}{}
		<-ctx.Done()
		return nil, ctx.Err()
	})
}

func wantReason(t *testing.T, err error, want errdefs.Reason) {
	t.Helper()
	if errdefs.ReasonOf(err) != want {
		t.Fatalf("error %v, want %s", err, want)
	}
}

func TestValuesThatCannotTravelFailHereToo(t *testing.T) {
	t.Parallel()
	sp := snakepittest.Start(t,
		snakepittest.Tool("twice", func(_ context.Context, in struct{ N int }) (int, error) { return 2 * in.N, nil }),
		snakepittest.Tool("odd", func(context.Context, none) (any, error) { return func() {}, nil }),
	)
	if got, err := snakepit.Call[int](t.Context(), sp, "twice", map[string]any{"n": 21}); err != nil || got != 42 {
		t.Errorf("got %d, %v", got, err)
	}
	for _, in := range []any{map[string]any{"m": 1}, map[string]any{"n": "one"}, map[string]any{"n": make(chan int)}} {
		wantReason(t, sp.Call(t.Context(), "twice", in, nil), errdefs.InvalidArguments)
	}
	wantReason(t, sp.Call(t.Context(), "odd", nil, nil), errdefs.InvalidResult)
	var text string
	wantReason(t, sp.Call(t.Context(), "twice", map[string]any{"n": 1}, &text), errdefs.InvalidResult)
	wantReason(t, sp.Call(t.Context(), "thrice", nil, nil), errdefs.ToolNotFound)
}

func TestErrorOfAnyReasonArrivesAsItIs(t *testing.T) {
	t.Parallel()
	var tools []worker.Tool
	for _, r := range errdefs.Reasons() {
		e := errdefs.New(r, "on purpose")
		e.RetryAfter = 3 * time.Second
		tools = append(tools, fails(string(r), e))
	}
	sp := snakepittest.Start(t, tools...)
	for _, r := range errdefs.Reasons() {
		err := sp.Call(t.Context(), string(r), nil, nil)
		wantReason(t, err, r)
		if e := errdefs.Of(err); !strings.Contains(e.Message, "on purpose") || e.RetryAfter != 3*time.Second || e.Where.Tool != string(r) {
			t.Errorf("%s arrived as %v", r, e)
		}
	}
}

func TestToolThatReportsACrashRunsOnce(t *testing.T) {
	t.Parallel()
	var runs atomic.Int32
	sp := snakepittest.Start(t, snakepittest.Tool("crash", func(context.Context, none) (any, error) {
		runs.Add(1)
		return nil, errdefs.New(errdefs.WorkerCrashed, "on purpose")
	}))
	err := sp.Call(t.Context(), "crash", nil, nil)
	if wantReason(t, err, errdefs.WorkerCrashed); !errdefs.MayHaveRun(err) || runs.Load() != 1 {
		t.Errorf("%d runs, error %v", runs.Load(), err)
	}
}

func TestOtherErrorsArriveAsExceptions(t *testing.T) {
	t.Parallel()
	sp := snakepittest.Start(t,
		fails("python", snakepittest.Exception("torch.OutOfMemoryError", "no memory", "RuntimeError", "Exception", "BaseException")),
		fails("go", io.ErrUnexpectedEOF),
		snakepittest.Tool("exit", func(context.Context, none) (any, error) { runtime.Goexit(); return nil, nil }),
		snakepittest.Tool("panic", func(context.Context, none) (any, error) { return []int{}[len("x")], nil }),
	)
	for tool, want := range map[string]string{
		"python": "torch.OutOfMemoryError: no memory", "go": "*errors.errorString: unexpected EOF",
		"exit": "Goexit: the tool ended its goroutine", "panic": "panic: runtime error: index out of range",
	} {
		err := sp.Call(t.Context(), tool, nil, nil)
		wantReason(t, err, errdefs.PythonException)
		if e := errdefs.Of(err); e.Exception == nil || !strings.HasPrefix(e.Exception.Type+": "+e.Exception.Message, want) {
			t.Errorf("%s: %v with %+v", tool, e, e.Exception)
		}
	}
}

func TestStreamIsPacedAndEndsWithItsReader(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{})
	sp := snakepittest.Start(t,
		snakepittest.Stream("count", func(ctx context.Context, in struct{ To int }) iter.Seq2[int, error] {
			return func(yield func(int, error) bool) {
				for n := range in.To {
					if !yield(n, nil) {
						return
					}
				}
				yield(0, errors.New("no more"))
			}
		}),
		snakepittest.Stream("endless", func(ctx context.Context, _ none) iter.Seq2[string, error] {
			return func(yield func(string, error) bool) {
				defer close(ended)
				for yield(strings.Repeat("x", 1<<16), nil) {
					continue
				}
			}
		}),
	)
	var got []int
	var last error
	for n, err := range snakepit.Stream[int](t.Context(), sp, "count", map[string]any{"to": 3}) {
		if last = err; err == nil {
			got = append(got, n)
		}
	}
	if wantReason(t, last, errdefs.PythonException); !slices.Equal(got, []int{0, 1, 2}) {
		t.Errorf("got %v", got)
	}
	for _, err := range sp.Stream(t.Context(), "endless", nil) {
		if err != nil {
			t.Fatal(err)
		}
		break
	}
	<-ended
}

func TestToolTakesTheCallersChunksAndReportsProgress(t *testing.T) {
	t.Parallel()
	sp := snakepittest.Start(t, worker.Func("sum", func(ctx context.Context, c *worker.Call, _ none) (sum int, err error) {
		c.Progress(1, 2, "half")
		for {
			var n int
			if err := c.Recv(ctx, &n); errors.Is(err, io.EOF) {
				return sum, nil
			} else if err != nil {
				return 0, err
			}
			sum += n
		}
	}, worker.Input("numbers")))
	var seen string
	got, err := snakepit.Call[int](t.Context(), sp, "sum", nil, snakepit.InputOf(1, 2, 3), snakepit.OnProgress(func(p snakepit.Progress) { seen = p.Message }))
	if err != nil || got != 6 || seen != "half" {
		t.Errorf("got %d, %v, progress %q", got, err, seen)
	}
}

func TestSessionHasItsStateAndItsHooks(t *testing.T) {
	t.Parallel()
	opened := make(chan string, 1)
	visit := worker.Func("visit", func(ctx context.Context, c *worker.Call, _ none) (n int, err error) {
		if _, err := c.Session().Get(ctx, "visits", &n); err != nil {
			return 0, err
		}
		return n + 1, c.Session().Set(ctx, "visits", n+1)
	})
	sp := snakepittest.StartPools(t, snakepittest.Pool{Adapter: worker.Adapter{
		Tools: []worker.Tool{visit},
		Hooks: worker.Hooks{Open: func(_ context.Context, s *worker.Session) error { opened <- s.ID; return nil }},
	}})
	for want := range 3 {
		if got, err := snakepit.Call[int](t.Context(), sp, "visit", nil, snakepit.Session("ann")); err != nil || got != want+1 {
			t.Errorf("visit %d: %d, %v", want+1, got, err)
		}
	}
	if id := <-opened; id != "ann" {
		t.Errorf("session %q was opened", id)
	}
	wantReason(t, sp.Call(t.Context(), "visit", nil, nil, snakepit.Session("ben"), snakepit.MustExist()), errdefs.SessionNotFound)
}

func TestToolCallsTheProgramsFunctions(t *testing.T) {
	t.Parallel()
	sp := snakepittest.Start(t, worker.Func("greet", func(ctx context.Context, c *worker.Call, _ none) (string, error) {
		var answer string
		err := c.Host(ctx, "lookup", map[string]any{"id": 7}, &answer)
		return "hello " + answer, err
	}))
	err := snakepit.Handle(t.Context(), sp, "lookup", func(_ context.Context, in struct{ ID int }) (string, error) {
		return fmt.Sprintf("item %d", in.ID), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := snakepit.Call[string](t.Context(), sp, "greet", nil); err != nil || got != "hello item 7" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestQueueAndDeadlineAreThoseOfARealHost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begun := make(chan struct{}, 1)
		sp := snakepittest.StartPools(t, snakepittest.Pool{
			PoolConfig: host.PoolConfig{Size: 1, QueueSize: -1}, Adapter: worker.Adapter{Tools: []worker.Tool{untilDone(begun)}},
		})
		first := make(chan error, 1)
		go func() { first <- sp.Call(t.Context(), "wait", nil, nil, snakepit.Timeout(time.Minute)) }()
		<-begun
		wantReason(t, sp.Call(t.Context(), "wait", nil, nil), errdefs.QueueFull)
		t0 := time.Now()
		err := <-first
		wantReason(t, err, errdefs.Deadline)
		if took := time.Since(t0); !errors.Is(err, context.DeadlineExceeded) || took > time.Minute {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestToolThatNeverReturnsIsNamedAtTheEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		stuck := snakepittest.Tool("stuck", func(context.Context, none) (any, error) { <-release; return nil, nil })
		sp, err := snakepittest.Open(snakepittest.Pool{PoolConfig: host.PoolConfig{Size: 1}, Adapter: worker.Adapter{Tools: []worker.Tool{stuck}}})
		if err != nil {
			t.Fatal(err)
		}
		wantReason(t, sp.Call(t.Context(), "stuck", nil, nil, snakepit.Timeout(time.Second)), errdefs.Deadline)
		if err := sp.Close(); err == nil || !strings.Contains(err.Error(), "its context: stuck;") {
			t.Errorf("Close: %v", err)
		}
		close(release)
		synctest.Wait()
	})
}

func TestHostThatCannotStartSaysWhyAndLeavesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		good := fails("good", nil)
		for want, a := range map[string]worker.Adapter{
			"no tools": {}, "two tools are named good": {Tools: []worker.Tool{good, good}}, "arguments are a int": {
				Tools: []worker.Tool{snakepittest.Tool("bad", func(context.Context, int) (any, error) { return nil, nil })},
			},
			"no license": {Tools: []worker.Tool{good}, Setup: func(context.Context) error { return errors.New("no license") }},
		} {
			sp, err := snakepittest.Open(snakepittest.Pool{Adapter: a})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: host %v, error %v", want, sp, err)
			}
		}
	})
}

func TestSessionsCanBeCopied(t *testing.T) {
	sp := snakepittest.Start(t, fails("nothing", nil))
	wantReason(t, snakepit.CopySession(t.Context(), sp, "ann", "ann-2"), errdefs.SessionNotFound)
	wantReason(t, sp.Call(t.Context(), "nothing", nil, nil, snakepit.Session("ann")), "")
	wantReason(t, snakepit.CopySession(t.Context(), sp, "ann", "ann-2"), "")
	wantReason(t, sp.Call(t.Context(), "nothing", nil, nil, snakepit.Session("ann-2"), snakepit.MustExist()), "")
	wantReason(t, snakepit.CopySession(t.Context(), struct{ snakepit.Caller }{sp}, "ann", "ann-3"), errdefs.Unimplemented)
}
