package sessions

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// errEndedOtherwise ends an expiry if the session has moved or ended during lastWake. Calls that wait for the expiry then
// look the session's id up again.
var errEndedOtherwise error = errdefs.New(errdefs.Conflict, "the session has moved or ended meanwhile")

// A HeldSlot is the slot in which a session was restored just before its end. The slot is kept for the close hook, so that
// no other call, and no replacement of the worker, comes between the restore and that hook.
type HeldSlot interface {
	// Run runs a hook, and frees the slot.
	Run(ctx context.Context, h Hook) error
	// Release frees the slot without a hook.
	Release()
}

// takeEndSlot removes and returns the slot that lastWake has kept for the close hook, or nil if there is none.
func (s *Entry) takeEndSlot() HeldSlot {
	s.mu.Lock()
	defer s.mu.Unlock()
	slot := s.endSlot
	s.endSlot = nil
	return slot
}

func (s *Entry) releaseEndSlot() {
	if slot := s.takeEndSlot(); slot != nil {
		slot.Release()
	}
}

// needsLastWake reports whether the session must be restored on a worker before it ends, so that its close hook can run.
// That is the case if no live home has the session ready, but the session has a memory (it's asleep) or saved bytes (it's
// moving).
//
// If session_ttl exceeds sleep_after, every session is asleep when it expires. Without the wake, the hook would never run.
func (s *Entry) needsLastWake() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.needsLastWakeLocked()
}

func (s *Entry) needsLastWakeLocked() bool {
	if (!s.UsesMemory() && s.saved == nil) || s.phase != phaseOpen {
		return false
	}
	if tools := s.pool.Tools(); tools != nil && !tools.HasOwnCloseHook() {
		return false
	}
	return s.dueHook() != "" || s.homeIs == homeAwaitsLoad || !s.pool.Alive(s.home)
}

// lastWake restores a session that is about to end, if needsLastWake says so. The caller holds the turn exclusively, and
// keeps it. If lastWake returns an error, the session must stay open, since a later wake may succeed. lastWake only logs a
// failure of the checkpoint or the pool, so that a broken session can still be closed. Closing hurried ends the wait for a
// worker.
func (t *Table) lastWake(ctx context.Context, s *Entry, hurried <-chan struct{}) error {
	if !s.needsLastWake() {
		return nil
	}
	const doing = "while the session was woken for its on_session_close, so it's still open"
	err := t.restoreUnlessGone(ctx, s, hurried)
	switch {
	case err == nil, pool.IsDone(s.gone):
		return nil
	case ctx.Err() != nil:
		return errdefs.Ended(ctx, doing)
	case calls.EndedBy(ctx, err):
		return errdefs.New(errdefs.Deadline, "the deadline was near %s", doing)
	}
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the listed reasons mean that this node can't wake any session now
	case errdefs.Draining, errdefs.Fenced, errdefs.NoQuorum, errdefs.NotLeader:
		return err
	}
	if at := s.State(); at.homeIs == homeAwaitsLoad && errdefs.ReasonOf(err) == errdefs.QueueTimeout {
		return nil // The home is merely busy, and gets the close hook later.
	}
	t.log.Error("a session ends without on_session_close, because it can't be restored", "session", s.id, "error", err)
	return nil
}

// restoreUnlessGone calls Engine.Restore, and cancels it when the session is terminated or disowned.
func (t *Table) restoreUnlessGone(ctx context.Context, s *Entry, hurried <-chan struct{}) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		select {
		case <-s.gone:
			cancel()
		case <-ctx.Done():
		}
	})
	turn := &Turn{table: t, entry: s, req: &driver.Request{Session: s.id, MustExist: true}, holding: borrowed}
	if err := turn.prepare(ctx, s.pool); err != nil {
		return err
	}
	slot, err := t.engine.Restore(ctx, turn, hurried)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.endSlot = slot
	return err
}

// expireAfterWake wakes an expired session for its close hook, and then ends it, all in the background. beginExpiry has
// taken the session's turn.
func (t *Table) expireAfterWake(ctx context.Context, s *Entry, x *expiry) {
	const writeWait = 30 * time.Second
	ctx = context.WithoutCancel(ctx) // The expiry continues even if the call that triggered it ends.
	giveUp := func(err error) {
		s.PassUnused()
		s.endExpiry(x, err)
	}
	hasBegun := t.engine.Background(func() {
		if err := t.lastWake(ctx, s, x.hurried); err != nil {
			giveUp(err)
			return
		}
		if !s.markExpired() {
			giveUp(errEndedOtherwise)
			return
		}
		s.PassUnused()
		ctx, cancel := context.WithTimeout(ctx, writeWait)
		defer cancel()
		t.endExpired(ctx, s, x)
	})
	if !hasBegun {
		giveUp(driver.Draining())
	}
}

// markExpired marks the session as expired. It reports false if the session isn't open any more.
func (s *Entry) markExpired() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase == phaseOpen && s.transition(eventExpired) && s.transition(eventCloseBegun)
}
