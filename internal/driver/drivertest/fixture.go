package drivertest

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// fixture is a launched worker with helpers for its test.
type fixture struct {
	*testing.T

	ctx    context.Context //nolint:containedctx // the test's, which the fixture doesn't outlive
	c      Contract
	worker driver.Worker
}

func newFixture(ctx context.Context, t *testing.T, c Contract) *fixture {
	t.Helper()
	if c.Spec.Worker == "" {
		c.Spec.Worker = "contract-1"
	}
	w, err := c.Launcher.Launch(ctx, c.Spec, answers{})
	if err != nil {
		t.Fatalf("Launch: %v", err)
	}
	b := &fixture{t, ctx, c, w}
	b.stopAtTheEnd(ctx, w)
	return b
}

func (b *fixture) stopAtTheEnd(ctx context.Context, w driver.Worker) {
	b.Cleanup(func() {
		detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), testTimeout)
		defer cancel()
		if err := w.Stop(detached); err != nil {
			b.Errorf("Stop: %v", err)
		}
	})
}

// answers serves the host tool "answer".
type answers struct{}

func (answers) ServeTool(_ context.Context, _ driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	if inv.Tool != "answer" {
		return nil, errdefs.New(errdefs.ToolNotFound, "no tool %s", inv.Tool)
	}
	return argument(inv.Payload, "value")
}

func argument(args []byte, name string) ([]byte, error) {
	var m map[string]msgpack.RawMessage
	if err := msgpack.Unmarshal(args, &m); err != nil {
		return nil, errdefs.New(errdefs.InvalidArguments, "arguments: %v", err)
	}
	if len(m[name]) == 0 {
		return encode(nil), nil // a RawMessage of nil is empty
	}
	return m[name], nil
}

func encode(v any) []byte {
	b, _ := msgpack.Marshal(v) // plain values only: they always encode
	return b
}

func (b *fixture) start(tool string, args map[string]any, change func(*driver.Invocation)) driver.Running {
	b.Helper()
	if args == nil {
		args = map[string]any{}
	}
	inv := driver.Invocation{ID: "call-1", Tool: tool, Payload: encode(args)}
	if change != nil {
		change(&inv)
	}
	run, err := b.worker.Start(b.ctx, inv)
	if err != nil {
		b.Fatalf("Start(%s): %v", tool, err)
	}
	return run
}

// startRunning starts a call that goes on until it's cancelled. The worker runs it by now: a call
// that Start has returned may still wait to be written.
func (b *fixture) startRunning() driver.Running {
	b.Helper()
	run := b.start("count", map[string]any{"n": 1 << 40}, func(inv *driver.Invocation) { inv.Stream = true })
	if m, err := run.Recv(b.ctx); err != nil || m.Last {
		b.Fatalf("the first chunk of a call: %+v, %v", m, err)
	}
	return run
}

// all reads a call to its end, and drops progress.
func (b *fixture) all(run driver.Running) (chunks [][]byte, result []byte, err error) {
	for {
		m, err := run.Recv(b.ctx)
		switch {
		case err != nil:
			return chunks, nil, err
		case m.Last:
			return chunks, m.Payload, nil
		case m.Progress == nil:
			chunks = append(chunks, m.Payload)
		}
	}
}

func (b *fixture) result(run driver.Running) []byte {
	b.Helper()
	_, result, err := b.all(run)
	if err != nil {
		b.Fatal(err)
	}
	return result
}

func (b *fixture) equal(what string, got []byte, want any) {
	b.Helper()
	var v any
	if err := msgpack.Unmarshal(got, &v); err != nil {
		b.Fatalf("%s: %v in % x", what, err, got)
	}
	var w any
	_ = msgpack.Unmarshal(encode(want), &w) // what encodes decodes
	if d := cmp.Diff(number(w), number(v)); d != "" {
		b.Errorf("%s (-want +got):\n%s", what, d)
	}
}

// number turns an integer of any size into int64: msgpack has several sizes.
func number(v any) any {
	var n int64
	if err := msgpack.Unmarshal(encode(v), &n); err == nil {
		return n
	}
	return v
}

func (b *fixture) wait(what string, done <-chan struct{}) {
	b.Helper()
	select {
	case <-done:
	case <-b.ctx.Done():
		b.Fatalf("%s: not in %s", what, testTimeout)
	}
}
