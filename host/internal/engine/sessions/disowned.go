package sessions

import (
	"slices"
	"strconv"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
)

// disowned describes a session that disown has taken out of service on this node, and the clean-up that remains to be
// done.
type disowned struct {
	session *Entry
	home    *pool.Member
	record  driver.Session
	running []*pool.Grant // calls and hooks whose workers must be killed
	notice  *CloseNotice  // nil: there's nothing to tell the home
}

// disown takes the session out of service on this node. Calls that wait for their turn, or
// for a slot, fail with session_moved, and no further call of the session starts. It
// returns nil for a session that isn't recorded, has ended, or was disowned before.
//
// A session that comes back to this node later gets a new Entry.
func (s *Entry) disown() *disowned {
	s.mu.Lock()
	d := &disowned{session: s, home: s.home, record: s.record, running: slices.Clone(s.running), notice: s.closeNoticeLocked(hasMoved)}
	if !s.transition(eventDisowned) {
		s.mu.Unlock()
		return nil
	}
	s.home = nil
	s.dropSaved()
	s.leave()
	first := s.dismiss(func(*turnWaiter) bool { return true })
	s.mu.Unlock()
	tellTurns(first)
	return d
}

// leave wakes the session's calls that wait for a worker, so that they fail. The session's mutex is held.
func (s *Entry) leave() {
	if !pool.IsDone(s.gone) {
		close(s.gone)
	}
}

// The values for the parameter moved of Disown and closeNoticeLocked.
const (
	hasMoved = true
	hasEnded = false
)

// Disown removes a session that has moved to another node (moved is true) or no longer exists. It kills the workers that
// run the session's calls, so that those calls don't run alongside calls at the new owner. Any code that finds an entry
// out of date calls Disown.
func (t *Table) Disown(s *Entry, moved bool) {
	d := s.disown()
	if d == nil {
		return
	}
	for _, g := range slices.DeleteFunc(d.running, (*pool.Grant).TakeBack) {
		t.engine.Kill(g.Member(), "session "+strconv.Quote(names.Cut(string(s.id)))+" isn't this node's any more, or was replaced from a backup")
	}
	t.forgetDisowned(d, moved)
}

// forgetDisowned removes a disowned session from the table. The caller has already stopped the session's calls. As the
// last step, forgetDisowned notifies the session's home, if alive, since that worker may still hold data of the session.
func (t *Table) forgetDisowned(d *disowned, moved bool) {
	d.session.pool.MoveHome(d.home, nil, d.record)
	t.remove(d.session)
	if d.notice != nil {
		d.notice.moved = moved
	}
	t.engine.NotifyMoved(d.notice)
}

// DisownAll disowns all sessions except those that never leave this node. The caller kills
// the workers that run their calls, and then calls forget.
func (t *Table) DisownAll() (forget func()) {
	var all []*disowned
	t.byID.Range(func(_, v any) bool {
		if s, ok := v.(*Entry); ok && !s.State().Record.Local() {
			if d := s.disown(); d != nil {
				all = append(all, d)
			}
		}
		return true
	})
	return func() {
		for _, d := range all {
			t.forgetDisowned(d, hasMoved)
		}
	}
}
