package host

import (
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxSeen is for how many calls after its start a host can tell that a lost call has never run.
const maxSeen = 1 << 17

// horizon proves that a call which an earlier host got has never run, so that its caller may send
// it again. That holds if every worker since the call was sent is still there, has forgotten no
// call since then, and doesn't know the id; and if this host didn't get the call itself.
type horizon struct {
	missing atomic.Int64            // survivors that haven't told their calls
	seen    atomic.Pointer[seenIDs] // nil: nothing can be proven

	mu    sync.Mutex // guards since
	since time.Time
}

// seenIDs are hashes of the ids that this host has got.
type seenIDs struct {
	seed   maphash.Seed
	count  atomic.Int64
	hashes [maxSeen]atomic.Uint64
}

// openHorizon is called before any worker is reattached. In a cluster a call may have run anywhere.
func (h *Host) openHorizon(survivors int) {
	h.horizon.missing.Store(int64(survivors))
	if losses, ok := h.cfg.Launcher.(driver.LossRecorder); ok && survivors > 0 && h.routes == nil && h.cfg.ResumeWait > 0 {
		h.horizon.since = losses.LastLoss()
		h.horizon.seen.Store(&seenIDs{seed: maphash.MakeSeed()})
	}
}

// expectLoss tells the next host that a call of a pool's tool may have run in this process.
func (h *Host) expectLoss() {
	if losses, ok := h.cfg.Launcher.(driver.LossRecorder); ok {
		losses.ExpectLoss()
	}
}

// add counts a worker that knows its calls since a time.
func (z *horizon) add(since time.Time) {
	z.mu.Lock()
	defer z.mu.Unlock()
	if since.After(z.since) {
		z.since = since
	}
	z.missing.Add(-1)
}

func (z *horizon) note(id string) {
	seen := z.seen.Load()
	if seen == nil {
		return
	}
	if n := seen.count.Add(1); n <= maxSeen {
		seen.hashes[n-1].Store(maphash.String(seen.seed, id))
	} else {
		z.seen.Store(nil)
	}
}

// of is how recently a call with this id must have been sent for the proof; zero: there is none.
func (z *horizon) of(id string) time.Duration {
	seen := z.seen.Load()
	if seen == nil || z.missing.Load() != 0 {
		return 0
	}
	hash := maphash.String(seen.seed, id)
	for i := range min(seen.count.Load(), maxSeen) {
		if seen.hashes[i].Load() == hash {
			return 0
		}
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	return time.Since(z.since)
}

// callNotFound refuses a request for a result. The proof ends before the first entry expires.
func (h *Host) callNotFound(ctx context.Context, r driver.Request) error {
	e := errdefs.New(errdefs.CallNotFound, "no call with this id runs, and no result is kept under it")
	e.Hint = "results are kept for result_ttl, " + h.cfg.ResultTTL.String() + ", and not beyond a stop of the host"
	if r.Tool = r.ResumedTool; r.Tool != "" && h.clock() < resumedTTL {
		if t, err := h.resolve(ctx, r); err == nil && t.pool != nil {
			e.Horizon = min(h.horizon.of(r.CallID), h.cfg.ResultTTL)
		}
	}
	return e
}
