package durability

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// inherit starts to track the dict that the record names, if its worker has survived an earlier host. That host's count
// of unsaved calls is gone. So is its knowledge of the hooks: the restore hook may have run even after the record was
// marked as Asleep.
func (m *memory) inherit(s Session, row checkpoint.Row) {
	if m.dict.Load() != nil || row.Worker == "" || m.keeper.store == nil {
		return
	}
	member := m.keeper.member(row.Worker)
	if member == nil || !member.Reattached() {
		return
	}
	d := newDict(s, member, row.Record)
	d.noteFirstHook(hookUncounted)
	if !row.Asleep {
		d.markInherited()
	}
	if row.LeftOut > 0 {
		d.noteChange(0, time.Now()) // The next checkpoint names these keys, which keep the session awake.
	}
	m.setDict(d)
}

// lockAfterInherited waits for the calls of an earlier host on d, and then calls lockDict.
func (k *Keeper) lockAfterInherited(ctx context.Context, d *dict) (*memory, error) {
	if err := k.awaitInherited(ctx, d); err != nil {
		return nil, err
	}
	return k.lockDict(ctx, d)
}

// awaitInherited waits for the calls that an earlier host has started on a dict. Holding the session's turn doesn't
// exclude such calls. The caller must not hold the session's lock, which they may need.
func (k *Keeper) awaitInherited(ctx context.Context, d *dict) error {
	if !d.member.Reattached() {
		return nil
	}
	d.member.Pool().AwaitStart(ctx, d.member) // A worker lists its calls before it's ready.
	return k.sessions.AwaitResumedCalls(ctx, d.id)
}
