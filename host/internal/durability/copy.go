package durability

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
)

// Copy records the session to with the state and the memory of s. It copies no chunk. The caller has the turn of s
// alone, and has read at in that turn. The registry must keep memories.
// Errors: exists; session_quota; those of a checkpoint, and of a write.
//
// The copy begins asleep, and its restore hook gets no saved bytes. A loss that s hasn't been told of yet is
// told to both sessions, and keys that can't be pickled are a loss of the copy.
func (k *Keeper) Copy(ctx context.Context, s Session, at State, to driver.SessionID) (driver.Session, error) {
	var err error
	if d := k.dictOf(s.ID()); d != nil {
		err = k.awaitInherited(ctx, d)
	}
	if err == nil {
		err = k.sessions.AwaitResumedCalls(ctx, s.ID()) // Such a call may write the state of a session without memory too.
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

// prepareCopy brings the record up to date before it's copied: afterwards it names a checkpoint with every call, or
// reports the loss.
func (m *memory) prepareCopy(ctx context.Context, s Session, epoch uint64) error {
	if d := m.dict.Load(); d != nil && d.session() == s {
		d.countRestore() // The copy's own restore hook gets no saved bytes.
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
