package sessions

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// OwnerChanged handles the news that this node has begun to own a session, or has ceased
// to. When it has ceased to, the session is disowned: calls that wait for their turn fail
// with session_moved, and the workers that run its calls are killed. It doesn't block.
func (t *Table) OwnerChanged(c driver.OwnerChange) {
	switch {
	case c.Mine:
		t.Own(c.Session)
	case !t.owners.isOwnedHere(c.Session.ID):
		if s := t.Find(c.Session.ID); s != nil && s.isOlderThan(c) {
			t.Disown(s, c.Owner != driver.Owner{})
		}
	}
}

// isOlderThan reports whether a change of owner makes the entry outdated. It returns false for a session that has left
// the registry only because this host is closing it.
func (s *Entry) isOlderThan(c driver.OwnerChange) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	gone := c.Owner == driver.Owner{}
	if gone {
		return !s.isClosing
	}
	return s.record.Epoch < c.Session.Epoch
}

// Own puts a session into the table, so that it expires when no call uses it. Its time to
// live begins anew. It goes on with the worker that was its home, if that worker is on this
// host or is adopted by it.
func (t *Table) Own(record driver.Session) {
	p := t.engine.Pool(record.Pool)
	if p == nil {
		t.notePoolless(record)
		return
	}
	t.forgetPoolless(record.ID)
	defer t.lastCalls.unowned.Delete(record.ID)
	if t.owners.isNobody(record.Owner) {
		return
	}
	if s := t.findIn(record.ID, p); s != nil && !t.replacesEntry(s, record) {
		return
	}
	t.restore(record, p, p.Member(record.Home))
}

// replacesEntry reports whether a record replaces the entry s, and disowns s then. A record
// with a home doesn't. This node wrote it, and the call that had it written takes it over
// by itself. For a session that isn't recorded yet, the record is kept for ownLate.
func (t *Table) replacesEntry(s *Entry, record driver.Session) bool {
	s.mu.Lock()
	known, epoch := s.phase, s.record.Epoch
	if known == phaseNew {
		s.lateRecord = &record
	}
	s.mu.Unlock()
	if known == phaseNew || record.Home != "" || record.Epoch <= epoch {
		return false
	}
	t.Disown(s, hasMoved)
	return true
}

// restore adds an entry for a recorded session, unless there is one.
func (t *Table) restore(record driver.Session, p *pool.Pool, home *pool.Member) {
	s := newEntry(t, record.ID, p)
	s.inheritUse(t.lastCalls.unownedOf(record))
	if _, loaded := t.byID.LoadOrStore(s.id, s); loaded {
		return
	}
	t.live.Add(1)
	home, left := t.inherit(s, record, home)
	settled := s.adopt(record, home, recordedEarlier, left)
	t.rejoin(s, record, left, settled)
	t.departed.noteOwned(s)
}

// inherit gives an entry what another node or the last host has saved of its session. It returns the home
// that the session goes on with, and the last home to which it may return.
func (t *Table) inherit(s *Entry, record driver.Session, home *pool.Member) (*pool.Member, driver.Left) {
	lastEpoch := t.lastEpoch(record)
	d, hasDeparted := t.departed.take(record.ID, lastEpoch)
	s.mu.Lock()
	s.lastEpoch = lastEpoch
	if hasDeparted {
		s.departedAt = record.Epoch
	}
	s.mu.Unlock()
	if hasDeparted {
		s.setSaved(d.Saved)
		return nil, driver.Left{}
	}
	s.setSaved(t.saved.take(record))
	return home, t.lastHome(record)
}

// LastStay returns the home and the epoch that a session had under the last host. The home is empty if it isn't known.
func (t *Table) LastStay(record driver.Session) (home driver.WorkerID, epoch uint64) {
	return cmp.Or(record.Home, t.lastHome(record).Home), t.lastEpoch(record)
}

// lastEpoch returns an epoch since which the session has had no home other than its last. That is the record's own
// epoch, unless the session has lost its owner and has had no home since.
func (t *Table) lastEpoch(record driver.Session) uint64 {
	if t.can.LastEpochs != nil && record.Home == "" {
		return cmp.Or(t.can.LastEpochs.LeftEpoch(record.ID), record.Epoch)
	}
	return record.Epoch
}

// ownLate adopts a session whose OpenSession succeeded although its caller saw an error. s
// is the entry of that call, which has ended.
func (t *Table) ownLate(s *Entry) {
	s.mu.Lock()
	record := s.lateRecord
	s.mu.Unlock()
	if record != nil && t.owners.isOwnedHere(record.ID) {
		t.Own(*record)
	}
}

// Owns fails for a session that this node doesn't own, or owns without a lease. A local
// session needs no lease, and belongs to its node across restarts.
func (t *Table) Owns(record driver.Session) error {
	if t.owners == nil {
		return nil
	}
	if t.awaitsOwner(record) {
		return errOwnerless(record.ID)
	}
	ownership := t.owners.Of(record.Owner)
	if record.Local() && ownership.wasOwnedHere() {
		return nil
	}
	return ownership.Refuse(record.ID, record.Owner)
}

// awaitsOwner reports whether the leader is about to give a session its first owner, under a new epoch. A call
// that ran before that would be killed, and might run beside one on another node. Without its pool a session
// runs no call and may never get an owner, so it's left to any node to end it.
func (t *Table) awaitsOwner(record driver.Session) bool {
	return t.owners.isNobody(record.Owner) && t.engine.Pool(record.Pool) != nil
}

// mayExpire fails unless this node may end a session that no call uses. Ending it is a
// write to the registry, so a local session needs a lease for that too.
func (t *Table) mayExpire(record driver.Session) error {
	if record.Local() && t.owners.leaseLost() {
		return LeaseExpired.Refuse(record.ID, record.Owner)
	}
	return t.Owns(record)
}

// OwnsElsewhere reports whether an owner is another node, or an earlier start of this one.
func (t *Table) OwnsElsewhere(o driver.Owner) bool { return t.owners.ownedElsewhere(o) }

// LeaseLost reports whether this node is one of several and has no lease.
func (t *Table) LeaseLost() bool { return t.owners.leaseLost() }

// Admits fails unless this node may run a session's call that another node has forwarded.
// epoch is the session's, as that node knows it; zero: it knows no such session.
func (t *Table) Admits(ctx context.Context, id driver.SessionID, epoch uint64) error {
	return t.owners.admits(ctx, id, epoch)
}

// lastHome is the last home of a session that was moved here without one. The zero value
// says that the session can't go on there.
func (t *Table) lastHome(record driver.Session) driver.Left {
	if t.can.LastHomes == nil || record.Home != "" || t.lastHomesForgotten.Load() {
		return driver.Left{}
	}
	return t.can.LastHomes.Left(record.ID)
}

// ForgetLastHomes makes sure that no session goes on with its last home from now on. This
// node gives its sessions up, and the workers drop what they hold of them.
func (t *Table) ForgetLastHomes() { t.lastHomesForgotten.Store(true) }

// MayGoOn reports whether sessions may still go on with their last homes.
func (t *Table) MayGoOn() bool { return !t.lastHomesForgotten.Load() }

// rejoin has the engine bind a session to its last home. Its calls wait until settled is
// called. If settled is nil, rejoin does nothing.
func (t *Table) rejoin(s *Entry, record driver.Session, left driver.Left, settled func()) {
	if settled != nil {
		t.engine.Rejoin(s, record, left, settled)
	}
}

// holdCalls makes the session's calls wait until settled is called. The session's mutex is
// held.
func (s *Entry) holdCalls() (settled func()) {
	pending := make(chan struct{})
	s.pending = pending
	return func() {
		s.mu.Lock()
		s.pending = nil
		s.mu.Unlock()
		close(pending)
	}
}

// Await waits until it's settled whether the session goes on with its last home, or until
// the session has been disowned, and returns the session's state.
func (s *Entry) Await(ctx context.Context) (State, error) {
	for {
		at := s.State()
		if at.pending == nil {
			return at, nil
		}
		select {
		case <-at.pending:
		case <-s.gone:
			return s.State(), nil
		case <-ctx.Done():
			return at, errdefs.Ended(ctx, "while its session's home was recorded, or taken over from another host")
		}
	}
}
