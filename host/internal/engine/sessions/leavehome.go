package sessions

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// AtHome lists the sessions whose home is m.
func (t *Table) AtHome(m *pool.Member) (all []*Entry) {
	t.byID.Range(func(_, v any) bool {
		if s, ok := v.(*Entry); ok && s.State().home == m {
			all = append(all, s)
		}
		return true
	})
	return all
}

// IsAt reports whether the session is open and its home is m.
func (s State) IsAt(m *pool.Member) bool { return s.phase == phaseOpen && s.home == m }

// MayLeave reports whether the session can continue on another worker if its home is stopped gracefully. Every session
// can, except a strict session that has data to lose and whose adapter has no restore hook.
func (s State) MayLeave() bool {
	return s.hasNothingToLose() || s.Record.Affinity.Strict() == "" || s.home.HasHook(driver.HookRestore)
}

// LeaveHome takes the session off its home, in a planned departure. The caller holds the turn exclusively. saved is the
// result of the old home's save hook, or nil. The session's next call binds it to a new home, whatever its affinity, and
// passes saved to the restore hook there.
//
// LeaveHome returns the close notice for the old home, or nil if that home needs none. kept is false if saved was dropped
// because the saved bytes of all sessions would exceed maxSavedBytes.
//
// LeaveHome does nothing if the session was closed or disowned meanwhile, which can happen while the caller holds the
// turn. It also does nothing if a call is running under a shared turn, which is possible with ForBusyHome.
//
// LeaveHome doesn't tell the registry. If the host ends before the session has a new home, other than by an upgrade, the
// next host treats the session's home as lost.
func (s *Entry) LeaveHome(saved []byte) (n *CloseNotice, kept bool) {
	s.mu.Lock()
	old, record := s.home, s.record
	if s.phase != phaseOpen || old == nil || (s.shared && len(s.running) > 0) {
		s.mu.Unlock()
		return nil, true
	}
	kept = s.setSavedLocked(saved)
	n = s.closeNoticeLocked(hasMoved)
	if n != nil && s.UsesMemory() && saved != nil {
		n.saved = &saved
	}
	s.home = nil
	s.next = s.pool.Successor(old)
	s.transition(eventDeparted)
	s.mu.Unlock()
	s.pool.MoveHome(old, nil, record)
	return n, kept
}

// NeedsHome reports whether the session awaits a new worker, and a host's exit now would lose its saved data or, with
// strict affinity, the session.
func (s *Entry) NeedsHome() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	leftHome := s.phase == phaseOpen && s.homeIs == homeAwaited
	return leftHome && (s.saved != nil || s.record.Affinity.Strict() != "")
}

// PassUnused releases the turn like [Turn.Pass], but doesn't restart the session's time to live.
func (t *Turn) PassUnused() {
	if t.holding != givenAway {
		t.entry.passUnused(t.grant)
	}
}
