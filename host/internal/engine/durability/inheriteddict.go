package durability

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// inherit starts to track the dict that the record names, if the dict's worker has survived an earlier host. The earlier
// host's count of unsaved calls is gone, so inherit assumes unsaved calls unless the record says Asleep. It always assumes
// that the restore hook has run, since that can happen even after the record was marked as Asleep.
func (m *memory) inherit(s Session, row checkpoint.Row) {
	if m.dict.Load() != nil || row.Worker == "" || m.keeper.store == nil {
		return
	}
	member := m.keeper.member(row.Worker)
	if member == nil || !member.Reattached() {
		return
	}
	d := m.keeper.newDict(s, member, row.Record)
	d.noteFirstHook(hookUncounted)
	if !row.Asleep {
		d.markInherited()
	}
	if row.LeftOut > 0 {
		// The record only counts the keys that can't be pickled. Force a checkpoint to learn their names, so that maySleep
		// keeps the session awake.
		d.noteChange(time.Now())
	}
	m.setDict(d)
}

// lockAfterInherited waits for the calls that an earlier host has started on d, and then locks d's session with lockDict.
func (k *Keeper) lockAfterInherited(ctx context.Context, d *dict) (*memory, error) {
	if err := k.awaitInherited(ctx, d); err != nil {
		return nil, err
	}
	return k.lockDict(ctx, d)
}

// awaitInherited waits for the calls that an earlier host has started on a dict. Those calls can run even while the caller
// holds the session's turn. The caller must not hold the session's lock, since the calls may need it.
func (k *Keeper) awaitInherited(ctx context.Context, d *dict) error {
	if !d.member.Reattached() {
		return nil
	}
	d.member.Pool().AwaitStart(ctx, d.member) // Once the worker is ready, the host knows of all its calls.
	return k.sessions.AwaitResumedCalls(ctx, d.id)
}
