package sessions

import (
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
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

// MayLeave reports whether the session can go on at another worker when its home ends in
// order. Every session can, except a strict session that its adapter can't restore.
func (s State) MayLeave() bool {
	return s.hasNothingToLose() || s.Record.Affinity.Strict() == "" || s.home.HasHook(driver.HookRestore)
}

// LeaveHome takes the session off its home, which ends in order. The caller has the turn
// alone. The next call binds the session to another worker, whatever its affinity, and runs
// the restore hook there with saved, which is what the old home has saved; nil: nothing.
//
// It returns the notice for the old home; nil: there's nothing to tell. kept is false when
// saved was dropped, because too much is kept of other sessions already.
//
// A session that was closed or disowned meanwhile, for which nobody needs the turn, has left
// its home already. LeaveHome does nothing then. Nor does it if the turn is shared, as ForBusyHome
// allows, and a call runs.
//
// The registry isn't told. If the host ends before that call, except by an upgrade, the session has lost its home.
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

// NeedsHome reports whether the session was taken off its home, and would lose something if
// the host ended before its next call: what the home has saved, or a strict session as a whole.
func (s *Entry) NeedsHome() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	leftHome := s.phase == phaseOpen && s.homeIs == homeAwaited
	return leftHome && (s.saved != nil || s.record.Affinity.Strict() != "")
}

// PassUnused is [Turn.Pass] for a turn that was no use of the session.
func (t *Turn) PassUnused() {
	if t.holding != givenAway {
		t.entry.passUnused(t.grant)
	}
}
