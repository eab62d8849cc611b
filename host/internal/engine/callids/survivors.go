package callids

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// listWait is for how long after the host's start calls of sessions wait for the last host's workers
// to list their calls. One stuck worker holds up all sessions for that long.
const listWait = time.Second

// Settle tells the table which workers of the last host have seats. Once each is ready or gone, the
// table knows all their calls. It's called once, and doesn't block. ctx ends with the pools.
func (t *Table) Settle(ctx context.Context, survivors []*pool.Member) {
	if t.cfg.Claims != nil {
		t.engine.Go(func() { t.claimInherited(ctx) })
	}
	if len(survivors) == 0 {
		close(t.settled)
		t.backlogs.Clear()
		return
	}
	t.engine.Go(func() {
		for _, m := range survivors {
			m.Pool().AwaitStart(ctx, m) // a worker lists its calls before it's ready
		}
		close(t.settled)
		t.backlogs.Clear()
	})
}

func (t *Table) isSettled() bool { return pool.IsDone(t.settled) }

// awaitListing waits until the last host's workers have listed their calls, but not beyond listWait.
func (t *Table) awaitListing(ctx context.Context) {
	if t.isSettled() {
		return
	}
	timer := time.NewTimer(listWait - time.Since(t.started))
	defer timer.Stop()
	select {
	case <-t.settled:
	case <-timer.C:
	case <-ctx.Done():
	}
}
