package pool

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MoveHome counts a session at its new home, and no longer at its old one; nil stands for
// none.
func (p *Pool) MoveHome(from, to *Member, s driver.Session) {
	b := bindingOf(s)
	p.mu.Lock()
	defer p.mu.Unlock()
	if to != nil && to.claim != nil {
		to.claim.session = s.ID
	}
	to.countSession(1, b)
	from.countSession(-1, b)
}

// binding is how a session is bound to its home.
type binding struct {
	strict bool // no other worker may serve it
	leased bool // it's strict, and needs a lease
}

func bindingOf(s driver.Session) binding {
	strict := s.Affinity.Strict() != ""
	return binding{strict: strict, leased: strict && !s.Local()}
}

// countSession adds n sessions of one kind to a home. If m is nil, it does nothing.
func (m *Member) countSession(n int, b binding) {
	if m == nil {
		return
	}
	m.sessions += n
	if m.sessions == 0 && (m.adopted || m.isOld) {
		m.pool.wakeReconciler()
	}
	if m.sessions == 0 && m.claim != nil {
		m.noteSessionLeft()
	}
	if b.strict {
		m.strictSessions += n
	}
	if b.leased {
		m.leasedSessions += n
		m.syncPin()
	}
}

// syncPin pins a worker while it's the home of a strict session that needs a lease. At the
// lease's end a pinned worker is frozen, whether it runs a call or not. All such sessions share one
// pin. The pool's mutex is held.
func (m *Member) syncPin() {
	worker := m.started()
	switch {
	case worker == nil || m.isPinned == (m.leasedSessions > 0):
	case m.isPinned:
		m.isPinned = false
		worker.Unpin()
	default:
		m.isPinned = worker.Pin()
	}
}

// HomeIsPinned reports whether m is pinned, if it has to be and can be. If the lease's end
// has prevented the pin, it's tried again here.
func (p *Pool) HomeIsPinned(m *Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.syncPin()
	return m.leasedSessions == 0 || m.isPinned || m.started() == nil
}

// Bound lists the workers that run a session's call or are the home of a strict session.
// Sessions that never leave this node don't count.
func (p *Pool) Bound() (all []*Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.worker != nil && (m.leasedSessions > 0 || serves(&m.running) || serves(&m.prefetched)) {
			all = append(all, m)
		}
	}
	return all
}

// serves reports whether one of the calls is of a session that needs a lease.
func serves(f *fairqueue.Fifo[*Grant]) bool {
	for l := f.Head; l != nil; l = l.Next() {
		if l.Value.ticket.session != "" && !l.Value.local.Load() {
			return true
		}
	}
	return false
}

// KillFor kills a worker that runs a call which this node may not run any more. It doesn't block.
func (p *Pool) KillFor(m *Member, why string) {
	worker := p.workerOf(m)
	if worker == nil {
		return
	}
	cause := errdefs.New(errdefs.WorkerCrashed, "%s, and the worker may run a call of a session", why)
	if !p.killOnce(m, worker, cause) {
		worker.Kill(cause) // it's being stopped, which leaves its calls time
	}
}
