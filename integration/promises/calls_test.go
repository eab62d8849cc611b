//go:build integration && linux

package promises_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// onBothHosts runs a test with a host inside this program, and with a client of `snakepit serve`.
func onBothHosts(t *testing.T, workers string, test func(t *testing.T, sp snakepit.Caller)) {
	t.Helper()
	t.Run("embedded", func(t *testing.T) {
		t.Parallel()
		m := newMachine(t)
		sp, err := embed.Start(t.Context(), embed.Config{
			Adapter: m.path("tools.py"), DataDir: m.path("data"), Environ: m.env,
			Set: append(m.knobs(), "pool_size="+workers), Logger: hclog.NewNullLogger(),
		})
		must(t, err)
		t.Cleanup(func() { must(t, sp.Close()) })
		test(t, sp)
	})
	t.Run("served", func(t *testing.T) {
		t.Parallel()
		test(t, newMachine(t).serve(t, "pool_size="+workers).Client)
	})
}

func TestGoCallsAPythonFunctionAsIfItWereLocal(t *testing.T) {
	t.Parallel()
	onBothHosts(t, "1", func(t *testing.T, sp snakepit.Caller) {
		t.Helper()
		want(t, "1 + 2", call[int](t, sp, "add", args{"a": 1, "b": 2}), 3)

		_, err := try[int](t, sp, "add", args{"a": 1, "b": "two"})
		wantReason(t, err, errdefs.InvalidArguments)

		_, err = try[float64](t, sp, "divide", args{"a": 1, "b": 0})
		if err == nil || !strings.Contains(err.Error(), "ZeroDivisionError") {
			t.Errorf("1 / 0 gives %v, want Python's exception", err)
		}
	})
}

func TestStreamGivesEachChunkAsSoonAsItIsReady(t *testing.T) {
	t.Parallel()
	onBothHosts(t, "1", func(t *testing.T, sp snakepit.Caller) {
		t.Helper()
		g := newGate(t)
		wantChunk := g.steps(t, sp)
		wantChunk(1)
		g.open(t)
		wantChunk(2)
		wantChunk(3)
	})
}

func TestPoolRunsCallsAtOnceAndSessionsKeepTheirOwnObjects(t *testing.T) {
	t.Parallel()
	onBothHosts(t, "2", func(t *testing.T, sp snakepit.Caller) {
		t.Helper()
		first, second := newGate(t), newGate(t)
		results := []func() (int, error){first.hold(t, sp), second.hold(t, sp)}
		first.open(t)
		second.open(t)
		workers := map[int]bool{}
		for _, result := range results {
			pid, err := result()
			must(t, err)
			workers[pid] = true
		}
		want(t, "the workers of two calls at once", len(workers), 2)

		home := note(t, sp, "ann", "a").PID
		note(t, sp, "bob", "x")
		for _, word := range []string{"b", "c", "d"} {
			want(t, "the session's worker", note(t, sp, "ann", word).PID, home)
		}
		note(t, sp, "ann").want(t, "a", "b", "c", "d")
		note(t, sp, "bob").want(t, "x")
	})
}

func TestDeadlineStopsTheTool(t *testing.T) {
	t.Parallel()
	onBothHosts(t, "1", func(t *testing.T, sp snakepit.Caller) {
		t.Helper()
		g := newGate(t)
		// On a busy machine a short deadline can pass before the tool begins.
		for timeout := 250 * time.Millisecond; g.runs() == 0 && timeout < patience; timeout *= 2 {
			_, err := try[int](t, sp, "hold", g.args(), snakepit.Timeout(timeout))
			wantReason(t, err, errdefs.Deadline)
		}
		eventually(t, "the tool ends", func() bool { return g.ends() > 0 })
		want(t, "the next call", call[int](t, sp, "add", args{"a": 1, "b": 2}), 3)
	})
}

func TestCancellationStopsTheTool(t *testing.T) {
	t.Parallel()
	onBothHosts(t, "1", func(t *testing.T, sp snakepit.Caller) {
		t.Helper()
		g := newGate(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		result := begin(t, func() (int, error) { return snakepit.Call[int](ctx, sp, "hold", g.args(), snakepit.Timeout(time.Hour)) })
		g.awaitRun(t)
		cancel()
		if _, err := result(); !errors.Is(err, context.Canceled) {
			t.Errorf("the cancelled call gives %v", err)
		}
		eventually(t, "the tool ends", func() bool { return g.ends() > 0 })
		want(t, "the next call", call[int](t, sp, "add", args{"a": 1, "b": 2}), 3)
	})
}

func TestLargePayloadsGoThroughSharedMemory(t *testing.T) {
	t.Parallel()
	onBothHosts(t, "1", func(t *testing.T, sp snakepit.Caller) {
		t.Helper()
		if mapping := call[string](t, sp, "mapping", args{"data": make([]byte, 1<<20)}); !strings.Contains(mapping, "/memfd:") {
			t.Errorf("the worker has the megabyte in %q, which isn't shared", mapping)
		}
	})
}
