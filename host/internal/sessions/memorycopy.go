package sessions

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// copyTo records the session to with the state and the memory of s. The caller has the turn of s alone. It
// copies no chunk. Errors: exists; session_quota; those of a checkpoint, and of a write.
//
// The copy begins asleep, and its restore hook gets no saved bytes. A loss that s hasn't been told of yet is
// told to both sessions, and keys that can't be pickled are a loss of the copy.
func (k *Keeper) copyTo(ctx context.Context, s *Entry, to driver.SessionID) (driver.Session, error) {
	if k.records == nil {
		return driver.Session{}, errdefs.New(errdefs.Unimplemented, "this host's registry can't copy sessions")
	}
	at, err := s.Await(ctx)
	if d := k.dictOf(s.ID()); d != nil && err == nil {
		err = k.awaitInherited(ctx, d)
	}
	if err == nil {
		err = k.lifecycle.resumed.Await(ctx, s.ID()) // Such a call may write the state of a session without memory too.
	}
	switch {
	case err != nil:
		return driver.Session{}, err
	case !at.Open():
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

// prepareCopy makes the record say all that a copy must know: a checkpoint with every call, or what is lost.
func (m *memory) prepareCopy(ctx context.Context, s *Entry, epoch uint64) error {
	if d := m.dict.Load(); d != nil && d.entry.Load() == s {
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

// CopyWithMemory copies a session of this node. A stop or an upgrade waits for the copy, as for a call.
func (l *Lifecycle) CopyWithMemory(ctx context.Context, from, to driver.SessionID) error {
	admitted := lifetime.WhileServing
	if pool.LineageOf(ctx) != nil {
		admitted = lifetime.WhileDraining
	}
	if err := l.life.Enter(admitted); err != nil {
		return err
	}
	defer l.life.Exit()
	return l.Copy(ctx, from, to, l.Memory.copyTo)
}
