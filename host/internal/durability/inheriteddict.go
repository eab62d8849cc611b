package durability

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// inherit takes over the dict that the record names, if an earlier host has left its worker here. That
// host's count of calls is lost with it, and so is what it knew of the hooks: even a record that says Asleep may
// be older than the restore hook.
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

// lockAfterInherited is lockDict after awaitInherited.
func (k *Keeper) lockAfterInherited(ctx context.Context, d *dict) (*memory, error) {
	if err := k.awaitInherited(ctx, d); err != nil {
		return nil, err
	}
	return k.lockDict(ctx, d)
}

// awaitInherited waits for the calls that an earlier host has started on a dict, since they may join a turn
// that is taken. The caller doesn't have the session's lock, which those calls may need.
func (k *Keeper) awaitInherited(ctx context.Context, d *dict) error {
	if !d.member.Reattached() {
		return nil
	}
	d.member.Pool().AwaitStart(ctx, d.member) // A worker lists its calls before it's ready.
	return k.sessions.AwaitResumedCalls(ctx, d.id)
}
