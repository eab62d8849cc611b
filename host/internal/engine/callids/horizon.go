package callids

import (
	"context"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxSeen is for how many calls after its start a host can tell that a lost call has never run.
const maxSeen = 1 << 17

// horizon proves that a call which an earlier host got has never run, so that its caller may send
// it again. The proof has three parts. Every worker that has lived since the call was sent is still
// there. None of them knows the id, or has forgotten a call since then. And this host didn't get the
// call itself.
type horizon struct {
	unlisted atomic.Int64            // survivors that haven't listed their calls
	seen     atomic.Pointer[seenIDs] // nil: nothing can be proven

	mu    sync.Mutex                   // guards all below
	since time.Time                    // the survivors know every call that was sent later
	named map[replicated.ClaimKey]bool // the named calls that they have listed; nil: no survivors are expected
}

// seenIDs are hashes of the ids that this host has got.
type seenIDs struct {
	seed   maphash.Seed
	count  atomic.Int64
	hashes [maxSeen]atomic.Uint64
}

// ExpectSurvivors lets the table prove that calls of the last host have never run. It's called
// before any of that host's workers is reattached, with their number. lastLoss is when a worker
// last ended together with what it knew.
func (t *Table) ExpectSurvivors(n int, lastLoss time.Time) {
	if n == 0 || t.cfg.ResumeWait == 0 {
		return
	}
	t.horizon.unlisted.Store(int64(n))
	t.horizon.since = lastLoss
	t.horizon.named = map[replicated.ClaimKey]bool{}
	if t.cfg.Nodes == nil { // in a cluster, a call without a claim may have run anywhere
		t.horizon.seen.Store(&seenIDs{seed: maphash.MakeSeed()})
	}
}

// Note records that this host has got a call with an id, which may therefore have run.
func (t *Table) Note(id string) {
	seen := t.horizon.seen.Load()
	if seen == nil {
		return
	}
	n := seen.count.Add(1)
	if n > maxSeen {
		t.horizon.seen.Store(nil)
		return
	}
	seen.hashes[n-1].Store(maphash.String(seen.seed, id))
}

// notFound refuses a request for a result, and adds the proof if there is one. No proof is given
// once the first resumed calls may have expired.
func (t *Table) notFound(ctx context.Context, r driver.Request) *errdefs.Error {
	e := errdefs.New(errdefs.CallNotFound, "no call with this id runs, and no result is kept under it")
	e.Hint = "results are kept for result_ttl, " + t.cfg.ResultTTL.String()
	lost := r
	lost.Tool = r.ResumedTool
	if lost.Tool == "" || time.Since(t.started) >= resumedTTL || t.cfg.Nodes != nil {
		return e
	}
	if inPool, _ := t.engine.Describe(ctx, lost); inPool {
		e.Horizon = min(t.horizon.of(r.CallID), t.cfg.ResultTTL)
	}
	return e
}

// addWorker counts a worker that has listed its calls, if it's one of the expected survivors.
func (z *horizon) addWorker(kept pool.Kept) {
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.named == nil || kept.Adopted {
		return
	}
	if kept.Since.After(z.since) {
		z.since = kept.Since
	}
	for _, c := range kept.Calls {
		if c.Named {
			z.named[replicated.ClaimKeyOf(c.ID)] = true
		}
	}
	z.unlisted.Add(-1)
}

// neverBegan reports whether a named call that an earlier host claimed at a time has reached no worker.
func (z *horizon) neverBegan(key replicated.ClaimKey, claimed time.Time) bool {
	z.mu.Lock()
	defer z.mu.Unlock()
	return z.named != nil && z.unlisted.Load() == 0 && claimed.After(z.since) && !z.named[key]
}

// of returns how recently a call with this id must have been sent for the proof to hold. It returns
// zero if there is no proof.
func (z *horizon) of(id string) time.Duration {
	seen := z.seen.Load()
	if seen == nil || z.unlisted.Load() != 0 {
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
