package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// lateBindWait is how long a session's calls wait while finishLate retries the registry write of a new home. It's
	// longer than a Raft election.
	lateBindWait = 5 * time.Second
	// unseenOpenKept is how long the table remembers that a session's first call ended during the registry write that
	// opens the session.
	unseenOpenKept = 30 * time.Second
)

// binding is one registry write that gives a session a new home. The binding holds the entry's home lock until release is
// called.
type binding struct {
	entry  *Entry
	home   *pool.Member
	from   uint64 // the session's epoch before the write
	unlock func() // releases the home lock; nil once finishLate has taken the lock over
}

// write records the new home in the registry, and returns the session's record. If the registry already has a newer
// record, write returns the newer record.
//
// A write may succeed after ctx has ended. The entry would then keep an old epoch, under which no copy, move or checkpoint
// of the session succeeds. So if ctx ends, finishLate completes the binding in the background.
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

// finishLate repeats, in the background, a write whose outcome is unknown. The session's calls wait meanwhile. At most one
// of the two writes succeeds. If the registry's record comes from neither write, the session's next call handles that
// record.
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

// noteUnseenOpen remembers that a session's first call has ended during the registry write that opens the session. If that
// write succeeds after all, the session is still new, and must get the open hook instead of the restore hook.
func (t *Table) noteUnseenOpen(id driver.SessionID, home driver.WorkerID) {
	if _, isNoted := t.unseen.LoadOrStore(id, home); !isNoted { // An earlier note for this id is kept.
		time.AfterFunc(unseenOpenKept, func() { t.unseen.CompareAndDelete(id, home) })
	}
}

// takeUnseenOpen reports whether a record comes from a write that noteUnseenOpen has noted, and forgets that note.
func (t *Table) takeUnseenOpen(record driver.Session) bool {
	home, isNoted := t.unseen.LoadAndDelete(record.ID)
	return isNoted && home == record.Home
}
