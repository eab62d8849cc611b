//go:build integration && linux

package integration_test

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestCallsBesideABatchToolGoToTheFirstFreeWorker(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	sp, err := embed.Start(t.Context(), embed.Config{
		Adapter: p.adapter(t, "beside_batch.py"), Workers: 2,
		Set: []string{"python=" + program.Python(t), "queue_timeout=1ms", "queue_size=1", "call_timeout=10m", "shutdown_timeout=10m"},
	})
	if err != nil {
		t.Fatal(err)
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	end := func(name string) {
		if err := os.WriteFile(filepath.Join(p.dir, name), nil, 0o600); err != nil {
			t.Error(err)
		}
	}
	defer func() { end("short"); end("long"); end("last"); _ = sp.Close() }() // after a failure
	var answered atomic.Int64
	begin := func(name string, n, busy int) {
		for range n {
			calls.Go(func() {
				if err := sp.Call(t.Context(), "wait_for", map[string]any{"path": filepath.Join(p.dir, name)}, nil); err != nil {
					t.Error(err)
				}
				answered.Add(1)
			})
		}
		eventually(t, "the pool has the calls", func() bool { return sp.Status().Pools[0].Busy == busy })
	}
	atRest(t, sp)
	begin("long", 1, 1)
	begin("short", 6, 7)
	end("short")
	eventually(t, "the short calls are answered beside the long one", func() bool { return answered.Load() == 6 })
	eventually(t, "only the long call is left", func() bool { return sp.Status().Pools[0].Busy == 1 })

	begin("last", 4, 5) // A host that closes answers these too.
	calls.Go(func() {
		if err := sp.Close(); err != nil {
			t.Error(err)
		}
	})
	eventually(t, "the host refuses calls", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		return errdefs.ReasonOf(sp.Call(ctx, "wait_for", map[string]any{"path": p.dir}, nil)) == errdefs.Draining
	})
	end("long")
	end("last")
	calls.Wait()
}
