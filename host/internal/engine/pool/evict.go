package pool

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// evictor names the call for which a worker is killed, and the grace of its neighbours.
type evictor struct {
	tool  string
	grace time.Duration
}

// evict kills the worker of a call that doesn't stop. The worker drains at once, and the calls that
// wait in it go back to the queue. Its running calls may end within NeighbourGrace, and what is left
// then is killed with it.
//
// The kill is the worker's failure only after a tool's own timeout. Otherwise any caller could close
// the pool by giving up.
func (p *Pool) evict(g *Grant, tool string, cause *errdefs.Error) {
	m := g.member
	grace := max(p.Config().NeighbourGrace, 0)
	m.evictor.CompareAndSwap(nil, &evictor{tool, grace})
	if g.overran {
		m.overran.Store(true)
	}
	p.markUnresponsive(g)
	idle, _ := p.startDraining(m)
	g.recallWaiting()
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-idle:
	case <-timer.C:
	case <-g.worker.Done():
		return
	}
	m.blameless.Store(!m.overran.Load())
	p.killGranted(g, cause)
}

// markUnresponsive notes that a call doesn't stop, so that Member.drained doesn't wait
// for it.
func (p *Pool) markUnresponsive(g *Grant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g.released.Load() {
		return
	}
	g.unresponsive = true
	g.member.unresponsive++
	g.member.checkDrained()
}

// startDraining has a worker take no more calls, and reports whether it did. idle is
// closed once only unresponsive calls, or none, run on the worker.
func (p *Pool) startDraining(m *Member) (idle <-chan struct{}, did bool) {
	did = p.withdraw(m, poolstatus.WorkerDraining)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.drained == nil {
		m.drained = make(chan struct{})
		m.checkDrained()
	}
	return m.drained, did
}

// leave takes an ended call off the worker's count; the pool's mutex is held.
func (m *Member) leave(g *Grant) {
	m.busy--
	m.pool.usage.leave()
	m.noteCalls()
	if m.claim != nil && m.sessions == 0 {
		m.pool.wakeReconciler()
	}
	if g.unresponsive {
		m.unresponsive--
	}
	m.checkDrained()
}

// checkDrained closes drained if the worker's last call has ended; the pool's mutex is
// held.
func (m *Member) checkDrained() {
	if m.drained == nil || m.isDrained {
		return
	}
	slotMayGetFree := m.unresponsive < m.slots
	if slotMayGetFree && m.busy > m.unresponsive {
		return // prefetched calls count only while a slot may get free
	}
	if slotMayGetFree && m.servesPinned && m.pins.Len() > 0 {
		return // the worker still serves the calls that wait for it alone
	}
	m.isDrained = true
	close(m.drained)
}

func (p *Pool) isUnresponsive(g *Grant) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return g.unresponsive
}
