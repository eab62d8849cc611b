package durability

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// seal records a checkpoint with all of a session's memory, so that the session can leave this node. The caller holds the
// session's turn exclusively. If the session stays after all, its next call continues with the existing dict.
//
// saved is the save hook's result, to be stored with the checkpoint, or nil. If this node's store refuses the checkpoint,
// the worker sends it to the node nextOwner, or to any node with room if nextOwner is empty.
func (k *Keeper) seal(ctx context.Context, s Session, saved []byte, nextOwner string) error {
	d := k.dictOfSession(s)
	if d == nil {
		return nil
	}
	m, err := k.lockAfterInherited(ctx, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	if saved != nil {
		d.savedForMove = saved
	}
	m.nextOwner = nextOwner
	defer func() { m.nextOwner = "" }()
	return m.seal(ctx, d, staysInWorker)
}

// SealWithSaved records a checkpoint with all of a session's memory and with its save hook's result, and returns the
// record. The caller holds the session's turn exclusively. The session's next call continues with the existing dict.
func (k *Keeper) SealWithSaved(ctx context.Context, s Session, saved []byte) (checkpoint.Record, error) {
	d := k.dictOfSession(s)
	if err := k.seal(ctx, s, saved, ""); err != nil {
		return checkpoint.Record{}, err
	}
	if d != nil && d.isLost() {
		return checkpoint.Record{}, errdefs.New(errdefs.WorkerCrashed, "worker %s has ended before it stored what on_session_save has given", d.member.ID())
	}
	row, _ := k.records.Row(s.ID())
	return row.Record, nil
}

// KeepSaved puts the result of a session's save hook into its checkpoints, until a call uses the dict again. The caller
// holds the session's turn exclusively. For a session without a dict, KeepSaved does nothing.
func (k *Keeper) KeepSaved(ctx context.Context, s Session, saved []byte) {
	d := k.dictOfSession(s)
	if d == nil {
		return
	}
	if m, _ := k.lockDict(context.WithoutCancel(ctx), d); m != nil {
		defer m.unlock()
		d.savedForMove = saved
		s.SetMemoryAt(nil) // The next call then passes unseal.
	}
}

// StoreSaved takes a checkpoint with the bytes of KeepSaved at once, if there are any and no call uses the session.
func (k *Keeper) StoreSaved(ctx context.Context, s Session) error {
	d := k.dictOfSession(s)
	if d == nil || !s.TakeIfFree() {
		return nil
	}
	defer s.PassUnused()
	m, err := k.lockAfterInherited(ctx, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	if len(d.savedForMove) == 0 {
		return nil
	}
	return m.saveAtRest(ctx, d, staysInWorker)
}

// checkKeys returns an error if the checkpoint of a sealed session lacks keys that couldn't be pickled.
func (k *Keeper) checkKeys(s Session) error {
	d := k.dictOfSession(s)
	if d == nil || len(d.keysLeftOut()) == 0 {
		return nil
	}
	const text = "session %q has keys that can't be pickled; delete them, or drop them with `snakepit sessions move SESSION NODE`: %s"
	e := errdefs.New(errdefs.InvalidResult, text, s.ID(), describeLeftOut(d.keysLeftOut()))
	e.Public = "a session has keys that can't be pickled; delete them, or drop them with `snakepit sessions move SESSION NODE`"
	return e
}

// dictOfSession returns the dict of s, or nil. Unlike dictOf, it ignores a dict of an earlier session with the same id.
func (k *Keeper) dictOfSession(s Session) *dict {
	d := k.dictOf(s.ID())
	if d == nil || d.session() != s {
		return nil
	}
	return d
}

// LastHook is the progress of a save, close or stop hook, which runs as a session leaves its worker and may write to the
// session's memory.
type LastHook int

// The stages of a save, close or stop hook. They decide when the session is told of a loss of unknown size.
const (
	HookExpected LastHook = iota // the hook is due; if the worker dies now, the session is told of a loss
	HookBegun                    // the hook has begun; a loss is reported if the worker dies before the next checkpoint
	HookMissed                   // the hook has failed or was skipped; the session is told of a loss
)

// NoteLastHook records in the session's dict which stage a save, close or stop hook has reached. After HookBegun or
// HookMissed a checkpoint follows, even if the session stays in its worker.
func (k *Keeper) NoteLastHook(s Session, h LastHook) {
	d := k.dictOfSession(s)
	if d == nil {
		return
	}
	d.mu.Lock()
	switch h {
	case HookExpected:
		d.made.expectsHook = true
	case HookBegun:
		d.made.expectsHook = false
		d.made.lastHooks++
	case HookMissed:
		d.made.missedHooks++
	}
	d.mu.Unlock()
	if h != HookExpected {
		d.noteChange(time.Now())
	}
}

// isRebound reports whether the registry has refused a write with epoch (err is fenced) only because a call is assigning
// the session to another worker, which raises the epoch. A retry succeeds once the Session has the new epoch.
func (m *memory) isRebound(d *dict, epoch uint64, err error) bool {
	if errdefs.ReasonOf(err) != errdefs.Fenced {
		return false
	}
	row, ok := m.keeper.records.Row(m.id)
	return ok && row.Epoch != epoch && d.session().State().IsOpen
}

// unload seals a dict, and then has its worker drop it. No call may be using the dict.
func (m *memory) unload(ctx context.Context, d *dict) error {
	if err := m.seal(ctx, d, leavesWorker); err != nil {
		return err
	}
	m.clearDict()
	d.drop(ctx)
	return nil
}

// seal takes a checkpoint if the dict has unsaved changes, and marks the record as Asleep. No call may be using the
// dict. If the dict is lost, seal records the loss instead.
//
// seal runs whenever a session leaves its worker. The caller drops the dict if the session goes to sleep, or if the
// worker is replaced. After a move the dict stays, because the close hook may need it and the move may fail. It also stays when the
// host stops, because the next host may reattach the worker.
func (m *memory) seal(ctx context.Context, d *dict, f fate) error {
	d.session().SetMemoryAt(nil)
	var err error
	if !d.isLost() {
		err = m.sealLive(ctx, d, f)
		if err == nil {
			return nil
		}
	}
	if errdefs.ReasonOf(err) == errdefs.WorkerCrashed {
		d.awaitEnd(ctx)
	}
	if d.isLost() {
		return m.recordLoss(ctx, d)
	}
	return err
}

func (m *memory) sealLive(ctx context.Context, d *dict, f fate) error {
	row, err := m.row(d)
	if err != nil {
		return err
	}
	m.keeper.noteMissingFiles(d)
	m.keeper.confirmAttached(ctx, d)
	mayLack := !d.isClean() || d.changesBetweenCalls() || d.changes.needsReading()
	if d.is(dictSealed) && row.Asleep && !mayLack && f == staysInWorker {
		return nil
	}
	d.transition(dictSealed)
	if mayLack {
		return m.saveAtRest(ctx, d, f)
	}
	return m.recordAsleep(ctx, row, f)
}

// noteMissingFiles makes the dict's next checkpoint an upload, and due, if this node lacks files of its last one. The dict
// may be the last copy of the data, and the upload writes the files again.
func (k *Keeper) noteMissingFiles(d *dict) {
	row, _ := k.records.Row(d.id)
	if row.Manifest.IsZero() || k.store.Has(row.Manifest) {
		return
	}
	d.changes.demandUpload()
	if d.isClean() {
		d.noteChange(time.Now())
	}
}

// sealClean marks the session's record as Asleep without taking a checkpoint, for a dict without unsaved changes. The dict
// stays in its worker. The restore hook's changes needn't be saved, since the session's next worker runs that hook again.
func (m *memory) sealClean(ctx context.Context, d *dict) error {
	row, err := m.row(d)
	if err != nil {
		return err
	}
	d.session().SetMemoryAt(nil)
	d.transition(dictSealed)
	return m.recordAsleep(ctx, row, staysInWorker)
}

func (m *memory) recordAsleep(ctx context.Context, row checkpoint.Row, f fate) error {
	next := f.of(row.Record)
	next.Asleep = true
	return m.write(ctx, row, next)
}

// recordLoss writes into the session's record how many unsaved calls were lost with the dict, and stops tracking the dict.
func (m *memory) recordLoss(ctx context.Context, d *dict) error {
	row, err := m.row(d)
	if err != nil {
		return err
	}
	lost, isExact := d.unsaved()
	next := leavesWorker.of(row.Record)
	next.Lost += lost.calls
	next.LostUnknown = row.LostUnknown || !isExact || lost.missedHooks > 0 || lost.lastHooks > 0 || lost.expectsHook
	next.Asleep = true
	if err := m.write(ctx, row, next); err != nil {
		return err
	}
	m.keeper.count.lostCalls.Add(lost.calls)
	if lost.calls > 0 {
		m.keeper.log.Error("a session has lost calls with its worker, and goes on from its last checkpoint", "session", m.id, "worker", d.member.ID(), "calls", lost.calls)
	}
	m.clearDict()
	return nil
}
