package sessionmemory

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/session"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Inherited returns what the result of a call that an earlier host has run must wait for, or nil. That
// host may have ended between the tool's end and its checkpoint.
func (k *Keeper) Inherited(s *session.Entry, deadline time.Time) *Pending {
	d := k.dictOf(s.ID())
	if d == nil || (!d.settings().Sync && !d.holdsAnswers()) {
		return nil
	}
	if _, isExact := d.unsaved(); isExact {
		return nil
	}
	return k.saveForAnswer(s, d, progress{changes: 1}, deadline) // markInherited has counted the first change.
}

// MayLackCalls reports whether a session with sync may lack calls that an earlier host has run and not answered.
// That holds until the dict of that time has had a checkpoint, and for ever if the dict is lost before.
func (k *Keeper) MayLackCalls(id driver.SessionID) bool {
	if _, isUnstored := k.unstored.Load(id); !isUnstored {
		return false
	}
	row, _ := k.Registry.Row(id)
	if !row.Exists() { // The session has ended.
		k.unstored.Delete(id)
	}
	return row.Exists()
}

// ErrLacksCall is the error for the result of a call for which MayLackCalls has stayed true.
func ErrLacksCall() error {
	e := errdefs.New(errdefs.OutcomeUnknown, "the tool has run, but its host and then its worker were lost, so the session's memory may lack what it did")
	e.Hint = "look at the session before you repeat the call under a new id"
	e.MayHaveRun, e.Ran = true, true
	return e
}

// noteUnstored records for MayLackCalls which sessions have a dict in the worker of an earlier host.
func (k *Keeper) noteUnstored(w driver.WorkerID, rows []checkpoint.Row) {
	for _, row := range rows {
		if row.Worker == w && row.Sync && !row.Asleep {
			k.unstored.Store(row.Session, row.Stay)
		}
	}
}

// inherit takes over the dict that the record names, if an earlier host has left its worker here. That
// host's count of calls is lost with it.
func (m *memory) inherit(s *session.Entry, row checkpoint.Row) {
	if m.dict.Load() != nil || row.Worker == "" || m.keeper.store == nil {
		return
	}
	member := m.keeper.Member(row.Worker)
	if member == nil || !member.Reattached() {
		return
	}
	d := newDict(s, member, row.Record)
	if row.Asleep {
		m.keeper.unstored.CompareAndDelete(d.id, d.stay) // This node's view may have been behind at noteUnstored.
	} else {
		d.markInherited()
	}
	if row.LeftOut > 0 {
		d.noteChange(0, time.Now()) // The next checkpoint names these keys, which keep the session awake.
	}
	m.setDict(d)
}

// lockAfterInherited is lockDict after awaitInherited.
func (k *Keeper) lockAfterInherited(ctx context.Context, d *dict) (*memory, error) {
	if err := k.awaitInherited(ctx, d); err != nil {
		return nil, err
	}
	return k.lockDict(ctx, d)
}

// awaitInherited waits for the calls that an earlier host has started on a dict, since they hold no turn. The
// caller doesn't have the session's lock, which those calls may need.
func (k *Keeper) awaitInherited(ctx context.Context, d *dict) error {
	if !d.member.Reattached() {
		return nil
	}
	d.member.Pool().AwaitStart(ctx, d.member) // A worker lists its calls before it's ready.
	return k.AwaitResumed(ctx, d.id)
}
