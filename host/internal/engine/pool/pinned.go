package pool

import (
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// popPinned takes out a call that waits for a draining worker alone. A draining worker still
// serves such calls.
func (m *Member) popPinned() *waiter {
	if m.pins == nil || m.busy >= m.slots {
		return nil
	}
	return m.pins.Pop()
}

// rejectPinned answers the calls that wait for m alone with session_worker_unavailable.
func (p *Pool) rejectPinned(m *Member, out *replies) {
	if m.pins != nil {
		p.rejectAll(&m.pins.Queue, func(w *waiter) error { return driver.SessionWorkerUnavailable(w.ticket.session) }, out)
	}
}

// pinned counts the sessions that are lost with m, although m ends in order. These are its strict
// sessions, unless its adapter can restore them at another worker. The pool's mutex is held.
func (m *Member) pinned() int {
	if m.HasHook(driver.HookRestore) {
		return 0
	}
	return m.strictSessions
}

func workerBusy(id driver.WorkerID) error {
	return errdefs.New(errdefs.WorkerBusy, "worker %s, its session's home, is busy", id)
}
