package callids

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// recheckAfter is when a wait for a session looks again although OwnersChanged wasn't called. The
// registry doesn't announce a renewed lease, or a session that goes from one other owner to the next.
const recheckAfter = 50 * time.Millisecond

// runningCalls are the resumed calls that still run, by their sessions. Such a call joins its
// session's turn once this host has the session. It doesn't wait for the turn, because a later call may hold that
// already and wait for the resumed call's slot.
type runningCalls struct {
	count atomic.Int64 // lets all other calls skip the mutex

	mu    sync.Mutex                           // guards ended
	ended map[driver.SessionID][]chan struct{} // each is closed when its call has ended
}

// add counts a call until the returned function is called.
func (r *runningCalls) add(id driver.SessionID) (remove func()) {
	ended := make(chan struct{})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended == nil {
		r.ended = map[driver.SessionID][]chan struct{}{}
	}
	r.ended[id] = append(r.ended[id], ended)
	r.count.Add(1)
	return func() { r.remove(id, ended) }
}

func (r *runningCalls) remove(id driver.SessionID, ended chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended[id] = slices.DeleteFunc(r.ended[id], func(other chan struct{}) bool { return other == ended })
	if len(r.ended[id]) == 0 {
		delete(r.ended, id)
	}
	r.count.Add(-1)
	close(ended)
}

func (r *runningCalls) of(id driver.SessionID) []chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ended[id])
}

// AwaitResumed holds a new call of a session back until that session's resumed calls have ended.
func (t *Table) AwaitResumed(ctx context.Context, id driver.SessionID) error {
	if id == "" || t.cfg.ResumeWait == 0 {
		return nil
	}
	t.awaitListing(ctx)
	if t.running.count.Load() == 0 || t.sessions.Concurrent(id) {
		return nil
	}
	return t.AwaitAllResumed(ctx, id)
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
	return t.joining.await(ctx, id)
}

// RunsResumed reports whether a resumed call of a session still runs.
func (t *Table) RunsResumed(id driver.SessionID) bool {
	return t.running.count.Load() > 0 && len(t.running.of(id)) > 0
}

// AwaitAllResumed waits for the resumed calls that a session is known to have, also if it's concurrent.
func (t *Table) AwaitAllResumed(ctx context.Context, id driver.SessionID) error {
	return t.running.await(ctx, id)
}

func (r *runningCalls) await(ctx context.Context, id driver.SessionID) error {
	for _, ended := range r.of(id) {
		select {
		case <-ended:
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while a call of its session from the last host still ran")
		}
	}
	return nil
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
