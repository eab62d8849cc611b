package sessions

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// OwnerChanged handles the news that this node has gained or lost a session. A lost session is disowned: calls that wait
// for their turn fail with session_moved, and the workers that run its calls are killed. OwnerChanged doesn't block.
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

// Own puts a session into the table, so that the session expires if no call uses it. The session's time to live restarts.
// The session keeps its previous home, if that worker is on this host or this host adopts it.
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

// replacesEntry reports whether record makes the entry s outdated, and disowns s if so. Only a newer record without a home
// does. A record with a home was written by a call on this node, and that call updates the entry itself. If s isn't
// recorded yet, replacesEntry keeps the record for ownLate.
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

// restore adds an entry for a recorded session, unless the table already has an entry for that session.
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

// inherit gives an entry the bytes that another node or the previous host has saved for its session. It returns the
// session's current home, and the last home to which the session may return. Either may be empty.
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

// lastEpoch returns an epoch since which the session has had no home other than its most recent home. That is the record's
// epoch, unless the session has lost its owner and has had no home since. Then the registry's LeftEpoch supplies the
// epoch.
func (t *Table) lastEpoch(record driver.Session) uint64 {
	if record.Home == "" {
		return cmp.Or(t.registry.LeftEpoch(record.ID), record.Epoch)
	}
	return record.Epoch
}

// ownLate adds a session to the table if its OpenSession succeeded although the opening call saw an error. s is the entry
// that the failed call has abandoned.
func (t *Table) ownLate(s *Entry) {
	s.mu.Lock()
	record := s.lateRecord
	s.mu.Unlock()
	if record != nil && t.owners.isOwnedHere(record.ID) {
		t.Own(*record)
	}
}

// Owns returns nil if this node owns the session and has a lease, and an error otherwise. A local session needs no lease,
// and belongs to its node across restarts.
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

// awaitsOwner reports whether the leader is about to give a session its first owner, under a new epoch. A call started
// before then would be killed, and might overlap with a call on another node. awaitsOwner is false if this node lacks the
// session's pool: such a session runs no call here and may never get an owner, so any node may end it.
func (t *Table) awaitsOwner(record driver.Session) bool {
	return t.owners.isNobody(record.Owner) && t.engine.Pool(record.Pool) != nil
}

// mayExpire returns an error unless this node may expire the session. Expiring is a write to the registry, so it needs a
// lease even for a local session.
func (t *Table) mayExpire(record driver.Session) error {
	if record.Local() && t.owners.leaseLost() {
		return LeaseExpired.Refuse(record.ID, record.Owner)
	}
	return t.Owns(record)
}

// OwnsElsewhere reports whether o is another node, or an earlier start of this node.
func (t *Table) OwnsElsewhere(o driver.Owner) bool { return t.owners.ownedElsewhere(o) }

// LeaseLost reports whether this node is in a cluster and has no lease.
func (t *Table) LeaseLost() bool { return t.owners.leaseLost() }

// Admits returns an error unless this node may run a session's call that another node has forwarded. epoch is the
// session's epoch as the sending node knows it, or zero if that node doesn't know the session.
func (t *Table) Admits(ctx context.Context, id driver.SessionID, epoch uint64) error {
	return t.owners.admits(ctx, id, epoch)
}

// lastHome returns the previous home of a session that came to this node without a home. It returns the zero value if the
// session can't return to that worker.
func (t *Table) lastHome(record driver.Session) driver.Left {
	if record.Home != "" || t.lastHomesForgotten.Load() {
		return driver.Left{}
	}
	return t.registry.Left(record.ID)
}

// ForgetLastHomes stops all sessions from returning to their last homes from now on. It's called when this node gives up
// its sessions, since the workers then drop their data of those sessions.
func (t *Table) ForgetLastHomes() { t.lastHomesForgotten.Store(true) }

// MayGoOn reports whether sessions may still return to their last homes. It's false after ForgetLastHomes.
func (t *Table) MayGoOn() bool { return !t.lastHomesForgotten.Load() }

// rejoin has the engine bind a session to its last home. The session's calls wait until settled is called. If settled is
// nil, rejoin does nothing.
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

// Await returns the session's state. If holdCalls is in effect because the session's home is still being decided, Await
// first waits until the home is settled or the session is disowned.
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
