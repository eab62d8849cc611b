package callids

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// recheckAfter is when a wait for a session looks again although OwnersChanged wasn't called. The
// registry doesn't announce a renewed lease, or a session that goes from one other owner to the next.
const recheckAfter = 50 * time.Millisecond

// AwaitResumed holds a new call of a session back until that session's resumed calls have ended.
func (t *Table) AwaitResumed(ctx context.Context, id driver.SessionID) error {
	if id == "" || t.cfg.ResumeWait == 0 {
		return nil
	}
	t.awaitListing(ctx)
	if !t.running.Has(id) || t.sessions.Concurrent(id) {
		return nil
	}
	return t.running.Await(ctx, id)
}

// AwaitJoined waits until the resumed calls of a session hold its turn. Whoever asks for the turn then comes after them.
func (t *Table) AwaitJoined(ctx context.Context, id driver.SessionID) error {
	if t.cfg.ResumeWait == 0 {
		return nil
	}
	t.awaitListing(ctx)
	if s := t.sessions.Find(id); s != nil {
		if _, err := s.Await(ctx); err != nil { // An adopted home has listed its calls by then.
			return err
		}
	}
	return t.joining.Await(ctx, id)
}

// OwnersChanged wakes the waits for sessions, after this node has got or lost some, or its lease has
// returned. It doesn't block.
func (t *Table) OwnersChanged() { t.ownersChanged.Fire() }

// AwaitSession returns a session once this node may run its calls and its home is settled. It
// returns nil after Config.AdoptWait, when ctx ends, when the host stops, or once giveUp returns true.
func (t *Table) AwaitSession(ctx context.Context, id driver.SessionID, giveUp func() bool) *sessions.Entry {
	for end := time.Now().Add(t.cfg.AdoptWait); ; {
		changed := t.ownersChanged.Next() // taken before the lookup, so that no change is missed
		if s := t.ownSession(ctx, id); s != nil {
			return s
		}
		if giveUp() || time.Now().After(end) {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(recheckAfter):
		case <-ctx.Done():
			return nil
		case <-t.engine.Stopping:
			return nil
		}
	}
}

// ownSession returns a session if this node may run its calls now, and otherwise nil. It waits while
// the session's last home is taken over.
func (t *Table) ownSession(ctx context.Context, id driver.SessionID) *sessions.Entry {
	s := t.sessions.Find(id)
	if s == nil {
		return nil
	}
	state, err := s.Await(ctx)
	if err != nil || !state.Open() || t.sessions.Owns(state.Record) != nil {
		return nil
	}
	return s
}
