package durability

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// doubtWait is how long Doubt.Await waits before it gives up, unless this node is about to take a checkpoint of the dict.
const doubtWait = 5 * time.Second

// A Doubt holds back the results that a worker has kept from an earlier host, until a checkpoint confirms them. That
// host may have died between a tool's end and its checkpoint, and with sync durability no call may be answered before
// its changes are stored. All such results of one dict share a Doubt.
//
// With each kept result, the worker reports which dict the call has changed. It reports no dict if a host has confirmed a
// checkpoint after the call; that result needs no Doubt. Until a Doubt is settled, its results go to no caller, other node
// or next host.
type Doubt struct {
	keeper *Keeper
	key    doubtKey

	settling sync.Once
	settled  chan struct{}
	err      error // set before settled is closed; nil if a checkpoint includes the calls' changes
}

type doubtKey struct {
	id   driver.SessionID
	stay uint64
}

// Doubt returns the Doubt for a call result that a reattached worker has kept from an earlier host, or nil if the result
// needn't wait for a checkpoint. The engine calls Doubt before the worker is ready. It doesn't block.
func (k *Keeper) Doubt(kept pool.Kept, call driver.KeptCall) *Doubt {
	if call.Stay == 0 || !k.isSync(kept.ID, call.Session) {
		return nil
	}
	d := &Doubt{keeper: k, key: doubtKey{call.Session, call.Stay}, settled: make(chan struct{})}
	if known, isKnown := k.doubts.LoadOrStore(d.key, d); isKnown {
		d, _ = known.(*Doubt)
		return d
	}
	k.lifetime.Go(func() { d.watch(k.life, kept.Worker) })
	return d
}

func (k *Keeper) isSync(w driver.WorkerID, id driver.SessionID) bool {
	row, _ := k.records.Row(id)
	member := k.member(w)
	isLocal := k.sessions.IsLocal(k.life, id)
	return row.Sync || (member != nil && member.Pool().Config().Memory.For(isLocal).Sync)
}

// Settled returns a channel that is closed once it's known whether a checkpoint includes the changes of the held-back
// calls.
func (d *Doubt) Settled() <-chan struct{} { return d.settled }

// Err returns nil if a checkpoint includes the changes of the held-back calls, and otherwise the error for their callers.
// The result is valid only after the channel from Settled is closed.
func (d *Doubt) Err() error { return d.err }

// Await blocks until the Doubt is settled, and returns Err. After doubtWait it gives up with outcome_unknown. But it keeps
// waiting for as long as this node has the dict and the dict's last checkpoint hasn't failed.
func (d *Doubt) Await(ctx context.Context) error {
	for giveUp := time.Now().Add(doubtWait); !pool.IsDone(d.settled); {
		if time.Now().After(giveUp) && !d.isBeingSaved() {
			return errLacksCall()
		}
		select {
		case <-d.settled:
		case <-time.After(lookEvery):
		case <-ctx.Done():
			return calls.HasBegun(errdefs.Ended(ctx, "while the checkpoint of the session's memory was awaited"))
		}
	}
	return d.err
}

func (d *Doubt) isBeingSaved() bool {
	live := d.keeper.dictOf(d.key.id)
	return live != nil && live.stay == d.key.stay && !live.isFailing()
}

// watch polls the session's record, and settles the Doubt once the record shows that the calls' changes are saved or lost.
// It also returns if settleDoubt settles the Doubt first.
func (d *Doubt) watch(ctx context.Context, w driver.Worker) {
	k := d.keeper
	for k.records.Consistent(ctx) != nil { // A node that has just started may have an outdated record.
		if !sleep.For(ctx, lookEvery) {
			return
		}
	}
	for !pool.IsDone(d.settled) {
		row, _ := k.records.Row(d.key.id)
		switch {
		case !row.Exists(), row.Stay == d.key.stay && row.Asleep && row.LeftOut == 0:
			d.settle(nil)
		case row.Stay != d.key.stay, pool.IsDone(w.Done()):
			m, err := k.lock(ctx, d.key.id) // Wait for a running checkpoint, which may still call settleDoubt.
			if err != nil {
				return
			}
			m.unlock()
			d.settle(errLacksCall())
		case !sleep.For(ctx, lookEvery):
			return
		}
	}
}

func (d *Doubt) settle(err error) {
	d.settling.Do(func() {
		d.keeper.doubts.Delete(d.key)
		d.err = err
		close(d.settled)
	})
}

// settleDoubt settles a dict's Doubt, if it has one, after a successful checkpoint. If err isn't nil, the callers of the
// held-back calls get err instead of their results.
func (k *Keeper) settleDoubt(d *dict, err error) {
	found, _ := k.doubts.Load(doubtKey{d.id, d.stay})
	if doubt, ok := found.(*Doubt); ok {
		doubt.settle(err)
	}
}

func errLacksCall() error {
	e := errdefs.New(errdefs.OutcomeUnknown, "the tool has run, but its host was lost and no checkpoint has followed, so the session's memory may lack what it did")
	e.Hint = "look at the session before you repeat the call under a new id"
	e.MayHaveRun, e.Ran = true, true
	return e
}
