package pool

import (
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stall counts the queued calls that a running call waits for. The running call has made them in
// its own pool, directly or through other calls.
type stall struct {
	any  int // all such calls
	home int // the calls that wait for the running call's worker alone
}

// noteWait counts a waiter for the calls that it's nested in. It fails with call_cycle
// when the waiter can never get a slot, since each slot is held by a call that has a call
// of its own in the queue. The newest such call is the one that fails.
//
// It fails only when all workers that the pool may have are ready. A tool with a call in
// the queue counts as waiting for it, whatever else it does. A cycle through the slots of
// two pools isn't detected; it ends by queue_timeout.
func (p *Pool) noteWait(w *waiter) error {
	if w.ticket.line == nil {
		return nil
	}
	p.countWait(w, 1)
	homeIsStuck := w.home != nil && w.home.slots != 0 && w.home.stuck >= w.home.slots
	if !p.stuck() && !homeIsStuck {
		return nil
	}
	p.countWait(w, -1)
	e := errdefs.New(errdefs.CallCycle, "every slot of pool %s is held by a call that waits for one itself", p.name)
	e.Hint = "give the pool more workers or slots than calls that are nested in each other"
	return e
}

// forgetWait undoes noteWait and noteArrival for a waiter that has left the queue.
func (p *Pool) forgetWait(w *waiter) {
	w.isQueued = false
	w.ticket.waiter = nil
	p.movers.Remove(&w.mover)
	p.arrivals.Remove(&w.order)
	p.auto.countWaiter(w.ticket, -1)
	p.countKeyed(w.ticket, -1)
	w.ticket.keyed.leaveHolder()
	if w.ticket.line != nil {
		p.countWait(w, -1)
	}
}

func (p *Pool) countWait(w *waiter, n int) {
	for l := w.ticket.line; l != nil; l = l.parent {
		if l.grant != nil && l.grant.member.pool == p {
			p.countStall(l.grant, w.home, n)
		}
	}
}

// countStall changes what a call waits for. A call that has ended holds no slot, so it
// doesn't count as stalled.
func (p *Pool) countStall(g *Grant, home *Member, n int) {
	held := g.place.Listed()
	before := g.stall
	g.stall.any += n
	if home == g.member {
		g.stall.home += n
	}
	if held {
		p.stalled += sign(g.stall.any) - sign(before.any)
		g.member.stuck += sign(g.stall.home) - sign(before.home)
	}
}

// unstall takes a call that ends out of the counts of stalled calls, since it holds no slot any more.
func (p *Pool) unstall(g *Grant) {
	p.stalled -= sign(g.stall.any)
	g.member.stuck -= sign(g.stall.home)
}

func sign(n int) int { return min(n, 1) }

// stuck reports whether all slots that the pool may ever have are held by calls that wait
// for a slot. It looks at each worker only when there's a stalled call for every ready worker.
func (p *Pool) stuck() bool {
	if p.stalled < p.ready || p.ready < p.Config().most() {
		return false
	}
	for _, m := range p.members {
		if m.state == poolstatus.WorkerStarting {
			return false
		}
		if m.state == poolstatus.WorkerReady && !m.allStalled() {
			return false
		}
	}
	return true
}

func (m *Member) allStalled() bool {
	for l := m.running.Head; l != nil; l = l.Next() {
		if l.Value.stall.any == 0 {
			return false
		}
	}
	return m.running.Len() >= m.slots
}
