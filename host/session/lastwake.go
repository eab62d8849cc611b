package session

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// errEndedOtherwise ends an expiry whose session has moved or ended during its last wake. Waiters look the id up again.
var errEndedOtherwise error = errdefs.New(errdefs.Conflict, "the session has moved or ended meanwhile")

// needsLastWake reports whether the session must be restored before its end. It has a memory, as a
// sleeping session does, and no home that would run the adapter's close hook. The session's mutex is held.
func (s *Entry) needsLastWake() bool {
	if !s.UsesMemory() || s.phase != phaseOpen {
		return false
	}
	if tools := s.pool.Tools(); tools != nil && !tools.HasOwnCloseHook() {
		return false
	}
	return s.dueHook != "" || !s.pool.Alive(s.home)
}

// wakeForEnd restores a session that needs that before its end. The caller has the turn alone, and keeps it.
// It fails only when ctx ends. Any other failure is logged, since closing is the way out of a checkpoint that can't be loaded.
func (t *Table) wakeForEnd(ctx context.Context, s *Entry) error {
	s.mu.Lock()
	isNeeded := s.needsLastWake()
	s.mu.Unlock()
	if !isNeeded {
		return nil
	}
	turn := &Turn{table: t, entry: s, req: &driver.Request{Session: s.id, MustExist: true}, isBorrowed: true}
	err := turn.prepare(ctx, s.pool)
	if err == nil {
		err = t.engine.Restore(ctx, turn)
	}
	if err != nil && ctx.Err() != nil {
		return errdefs.Ended(ctx, "while the session was woken for its on_session_close, so it's still open")
	}
	if err != nil && s.State().Open() {
		t.log.Error("a session ends without on_session_close, because it can't be restored", "session", s.id, "error", err)
	}
	return nil
}

// expireAfterWake is the rest of expire for a session whose turn beginExpiry has taken. It doesn't block.
func (t *Table) expireAfterWake(ctx context.Context, s *Entry, x *expiry) {
	const writeWait = 30 * time.Second
	ctx = context.WithoutCancel(ctx) // The call that has found the session expired may leave.
	hasBegun := t.engine.Background(func() {
		_ = t.wakeForEnd(ctx, s) // This ctx never ends.
		if !s.markExpired() {
			s.endExpiry(x, errEndedOtherwise)
			return
		}
		ctx, cancel := context.WithTimeout(ctx, writeWait)
		defer cancel()
		t.endExpired(ctx, s, x)
	})
	if !hasBegun {
		s.PassUnused()
		s.endExpiry(x, driver.Draining())
	}
}

// markExpired passes on the turn that beginExpiry has taken. It reports false if the session isn't open any more.
func (s *Entry) markExpired() bool {
	defer s.PassUnused()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase != phaseOpen {
		return false
	}
	s.phase, s.ending = phaseExpired, true
	return true
}
