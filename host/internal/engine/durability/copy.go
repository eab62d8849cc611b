package durability

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Copy creates a new session, whose id is the argument to, with the state and the memory of s. Both sessions share the
// stored checkpoint, so no chunk is copied. The caller holds the turn of s exclusively, and passes as at the State that it
// has read during that turn. The registry must support session memory. Errors: exists, session_quota, and those of taking
// a checkpoint or writing to the registry.
//
// The new session begins asleep, and its restore hook gets the bytes that SealWithSaved has stored. If s has lost calls and hasn't been
// told yet, both sessions are told. Keys that can't be pickled are missing from the new session, which is told of that
// loss.
func (k *Keeper) Copy(ctx context.Context, s Session, at State, to driver.SessionID) (driver.Session, error) {
	var err error
	if d := k.dictOf(s.ID()); d != nil {
		err = k.awaitInherited(ctx, d)
	}
	if err == nil {
		// A call that an earlier host has started may still write the session's state, even if the session has no memory.
		err = k.sessions.AwaitResumedCalls(ctx, s.ID())
	}
	switch {
	case err != nil:
		return driver.Session{}, err
	case !at.IsOpen:
		return driver.Session{}, driver.SessionMoved(s.ID())
	}
	m, err := k.lock(ctx, s.ID())
	if err != nil {
		return driver.Session{}, err
	}
	defer m.unlock()
	if err := m.prepareCopy(ctx, s, at.Record.Epoch); err != nil {
		return driver.Session{}, err
	}
	return k.records.CopySession(ctx, s.ID(), at.Record.Epoch, to)
}

// prepareCopy brings the session's record up to date before Copy copies it. Afterwards the record either names a
// checkpoint that includes every call, or says that calls were lost.
func (m *memory) prepareCopy(ctx context.Context, s Session, epoch uint64) error {
	if d := m.dict.Load(); d != nil && d.session() == s {
		d.countRestore() // The copy's restore hook may get other bytes, and so can't redo the writes of this one.
		if d.isClean() && !d.isLost() && !d.hasOwnWorker() {
			return nil
		}
		return m.seal(ctx, d, staysInWorker)
	}
	row, _ := m.keeper.records.Row(m.id)
	if row.LostUnknown || !hasUncountedCalls(row.Record) {
		return nil
	}
	row.Epoch = epoch
	next := row.Record
	next.LostUnknown = true
	return m.write(ctx, row, next)
}
