package durability

import (
	"context"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// memory holds a session's lock, and the session's dict on this host. Only the holder of the lock writes the session's
// record. If the session has no dict when the lock is released, unlock removes the memory value from the Keeper.
type memory struct {
	keeper *Keeper
	id     driver.SessionID
	locked chan struct{}        // capacity 1; full while the lock is held
	dict   atomic.Pointer[dict] // nil if no worker of this host has a dict for the session; set under the lock

	// The session's lock guards the fields below.
	isRemoved bool
	number    uint64 // the highest Record.Number of any attempted write
	nextOwner string // the node to which the session is about to move; empty: none
}

func (k *Keeper) memoryOf(id driver.SessionID) *memory {
	v, _ := k.memories.LoadOrStore(id, &memory{keeper: k, id: id, locked: make(chan struct{}, 1)})
	m, _ := v.(*memory)
	return m
}

// lock takes a session's lock, and returns the session's locked memory. It fails if ctx ends while it waits.
func (k *Keeper) lock(ctx context.Context, id driver.SessionID) (*memory, error) {
	for {
		m := k.memoryOf(id)
		select {
		case m.locked <- struct{}{}:
		case <-ctx.Done():
			return nil, errdefs.Ended(ctx, "while a checkpoint of the session's memory was written")
		}
		if !m.isRemoved {
			return m, nil
		}
		<-m.locked
	}
}

// tryLock takes a session's lock without waiting. It returns nil if the lock is already held.
func (k *Keeper) tryLock(id driver.SessionID) *memory {
	m := k.memoryOf(id)
	select {
	case m.locked <- struct{}{}:
	default:
		return nil
	}
	if m.isRemoved {
		<-m.locked
		return k.tryLock(id)
	}
	return m
}

// lockDict takes the lock of d's session. If d isn't the session's dict any more, lockDict releases the lock again and
// returns nil, nil.
func (k *Keeper) lockDict(ctx context.Context, d *dict) (*memory, error) {
	m, err := k.lock(ctx, d.id)
	if err == nil && m.dict.Load() != d {
		m.unlock()
		return nil, nil
	}
	return m, err
}

// unlock releases the session's lock. Its holder may have changed the dict, so Run looks at the dict again.
func (m *memory) unlock() {
	if d := m.dict.Load(); d != nil {
		m.keeper.agenda.lookSoon(d)
	} else {
		m.isRemoved = true
		m.keeper.memories.Delete(m.id)
	}
	<-m.locked
}

// setDict records that a worker has the session's dict.
func (m *memory) setDict(d *dict) {
	if old := m.dict.Swap(d); old != nil {
		m.keeper.agenda.remove(old)
	}
	m.keeper.agenda.add(d)
	m.keeper.wake()
}

// clearDict records that no worker of this host has the session's dict.
func (m *memory) clearDict() {
	if d := m.dict.Swap(nil); d != nil {
		m.keeper.agenda.remove(d)
	}
}

// row reads the session's record from the registry. It fails unless the record still names the dict d, and this node may
// write the record.
func (m *memory) row(d *dict) (checkpoint.Row, error) {
	row, ok := m.keeper.records.Row(m.id)
	at := d.session().State()
	switch {
	case !ok:
		return row, driver.SessionNotFound(m.id)
	case !at.IsOpen || row.Stay != d.stay:
		return row, driver.SessionMoved(m.id)
	}
	d.noteRecord(row.Record)
	row.Epoch = at.Record.Epoch // Use this node's epoch, since the registry's may belong to a later owner.
	return row, m.keeper.sessions.Owns(at.Record)
}

// nextNumber returns the Number for the next write. It's higher than that of any earlier attempt, so the registry
// refuses a delayed write that arrives after this one.
func (m *memory) nextNumber(row checkpoint.Row) uint64 {
	m.number = max(m.number, row.Number) + 1
	return m.number
}

// write stores next in the registry as the session's record, in place of the record in row.
func (m *memory) write(ctx context.Context, row checkpoint.Row, next checkpoint.Record) error {
	next.Number = m.nextNumber(row)
	return m.keeper.records.SetMemory(ctx, m.id, row.Epoch, row.Manifest, next)
}
