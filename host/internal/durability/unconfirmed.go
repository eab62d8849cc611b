package durability

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// doubtWait is how long a reader of a doubted result waits while no checkpoint is on its way.
const doubtWait = 5 * time.Second

// Doubt is the question whether a checkpoint has the calls that earlier hosts have run on a dict. Such a
// host may have ended between a tool's end and its checkpoint, and the worker kept the result all the same.
type Doubt struct {
	keeper *Keeper
	key    doubtKey

	settling sync.Once
	settled  chan struct{}
	err      error // set before settled is closed; nil: a checkpoint has the calls
}

type doubtKey struct {
	id   driver.SessionID
	stay uint64
}

// Doubt returns what the success of a call that a reattached worker has kept must wait for, or nil. It's
// called before that worker is ready, and doesn't block.
func (k *Keeper) Doubt(kept pool.Kept, call driver.KeptCall) *Doubt {
	if call.Stay == 0 || k.records == nil || !k.isSync(kept.ID, call.Session) {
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
	return row.Sync || (member != nil && member.Pool().Config().Memory.Sync)
}

// Settled is closed when the answer of Await can't change any more.
func (d *Doubt) Settled() <-chan struct{} { return d.settled }

// Err is that answer, once Settled is closed.
func (d *Doubt) Err() error { return d.err }

// Await returns nil once a checkpoint has the calls. It gives up if this node is taking none.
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

// watch settles the doubt by the session's record, unless settleDoubt does so first.
func (d *Doubt) watch(ctx context.Context, w driver.Worker) {
	k := d.keeper
	for k.records.Consistent(ctx) != nil { // A node that has just started may have an older record.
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
			m, err := k.lock(ctx, d.key.id) // A last checkpoint may be about to call settleDoubt.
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

// settleDoubt is called after each checkpoint of a dict. err is what the calls before that checkpoint fail with.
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
