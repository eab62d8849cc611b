package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// lateBindWait bounds the time for which a session waits for the write of a home whose call has ended. It
	// outlasts an election.
	lateBindWait = 5 * time.Second
	// unseenOpenKept is how long the table expects the record of a session whose first call has left its write.
	unseenOpenKept = 30 * time.Second
)

// binding is the write that gives a session another home. It has the entry's home lock until release is called.
type binding struct {
	entry  *Entry
	home   *pool.Member
	from   uint64 // the session's epoch before the write
	unlock func() // nil once finishLate has the lock
}

// write records the home. If the registry has a newer record, write returns that instead.
//
// A write may succeed after ctx has ended. The entry would then keep an old epoch, under which no copy, move or
// checkpoint of the session succeeds. So the binding is finished without its call.
func (b *binding) write(ctx context.Context) (driver.Session, error) {
	record, err := b.try(ctx)
	if err != nil && ctx.Err() != nil {
		b.finishLate(context.WithoutCancel(ctx))
	}
	return record, err
}

func (b *binding) release() {
	if b.unlock != nil {
		b.unlock()
	}
}

func (b *binding) try(ctx context.Context) (driver.Session, error) {
	registry := b.entry.table.registry
	record, err := registry.BindSession(ctx, b.entry.id, b.home.ID(), b.from)
	if errdefs.ReasonOf(err) == errdefs.Conflict {
		return registry.Session(ctx, b.entry.id)
	}
	return record, err
}

// finishLate repeats a write whose outcome is unknown, while the session's calls wait. At most one of the two writes
// succeeds. If the registry has a record from neither write, the next call handles it.
func (b *binding) finishLate(ctx context.Context) {
	s, unlock := b.entry, b.unlock
	b.unlock = nil
	s.mu.Lock()
	settled := s.holdCalls()
	s.mu.Unlock()
	finish := func() {
		defer settled()
		defer unlock()
		ctx, cancel := context.WithTimeout(ctx, lateBindWait)
		defer cancel()
		record, err := b.try(ctx)
		if err == nil && record.Home == b.home.ID() && s.table.Owns(record) == nil {
			s.adopt(record, b.home, recordedNow, driver.Left{})
		}
	}
	if !s.table.engine.Background(finish) {
		unlock()
		settled()
	}
}

// noteUnseenOpen remembers that a session's first call has ended during the write that opens it. If that write
// succeeds, the session is still new, and gets its open hook instead of a restore.
func (t *Table) noteUnseenOpen(id driver.SessionID, home driver.WorkerID) {
	if _, isNoted := t.unseen.LoadOrStore(id, home); !isNoted { // Of two such writes, the first one counts.
		time.AfterFunc(unseenOpenKept, func() { t.unseen.CompareAndDelete(id, home) })
	}
}

// takeUnseenOpen reports whether a record comes from a write that noteUnseenOpen has noted, and forgets that note.
func (t *Table) takeUnseenOpen(record driver.Session) bool {
	home, isNoted := t.unseen.LoadAndDelete(record.ID)
	return isNoted && home == record.Home
}
