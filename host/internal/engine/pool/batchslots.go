package pool

import (
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// The slots that a batch tool adds to a worker run no call of another tool. Such a call is granted one all the
// same, so neither QueueSize nor QueueTimeout applies to it. But it's parked: it stays in Checkout until its
// worker can run it, or another worker can and the call takes any worker. A worker that drains, and a host that
// ends, send their parked calls on. A dead or stuck worker gives them back.
//
// Parked calls have left the fair queue, so they take turns by a rule of their own: in each round, a worker gets one call of
// each queue name.

// toolUse is what a worker with a batch tool knows about one of its tools. The pool's mutex guards it.
type toolUse struct {
	isBatch bool
	streak  int // short runs since the last long one
}

// toolUses returns nil for a worker that names no batch tool. It has no parked calls.
func toolUses(d driver.Description) map[string]*toolUse {
	if len(d.BatchTools) == 0 {
		return nil
	}
	uses := make(map[string]*toolUse, len(d.Tools))
	for _, t := range d.Tools {
		uses[t.Name] = &toolUse{}
	}
	for _, name := range d.BatchTools {
		uses[name] = &toolUse{isBatch: true}
	}
	return uses
}

// hasFreeSlot reports whether the worker would begin a call of a tool without batches at once.
func (m *Member) hasFreeSlot() bool { return m.available() && !m.isOccupied() }

// isOccupied reports whether a further call may only be able to gather for a batch, or wait.
func (m *Member) isOccupied() bool { return m.busy >= m.slots-m.batchSlots }

// slotsLeft is how many calls the worker may get beside those that hold a slot each.
func (m *Member) slotsLeft() int {
	return m.slots - m.batchSlots + m.pool.Config().Prefetch - m.unbatched
}

// isBlocked reports whether a further call would wait in the worker. All batched calls may share one slot.
func (m *Member) isBlocked() bool { return m.slotsLeft() <= min(m.batched, 1) }

// mustPark reports whether a call that was just granted m has to stay in the pool. A job or a hook never does.
func (p *Pool) mustPark(m *Member, t *Ticket) bool {
	if m.uses == nil || m.state != poolstatus.WorkerReady || m.exclusive || t.isReserved || t.isJob || p.isClosed() {
		return false
	}
	use := m.uses[t.tool]
	return (use == nil || !use.isBatch) && m.isBlocked()
}

// countSent counts a call that goes to its worker. A tool whose runs have all been short for a while holds up
// no call, so further calls may follow it into the worker, as with autoPrefetch. They can't be taken back, so
// that doesn't hold in a pool whose sessions leave busy homes.
func (g *Grant) countSent() {
	m := g.member
	if m.uses == nil {
		return
	}
	if g.ticket.isJob || g.ticket.isReserved {
		m.overtaken = m.pool.everParked
	}
	use := m.uses[g.ticket.tool]
	switch {
	case use == nil:
		g.countedIn = &m.unbatched
	case use.isBatch:
		g.countedIn = &m.batched
	case use.streak >= callsPerPlace && m.pool.Config().AutoPrefetch && !m.pool.movesSessions():
		return
	default:
		g.countedIn = &m.unbatched
	}
	*g.countedIn++
}

// countEnded undoes countSent, and notes how long the run took.
func (g *Grant) countEnded() {
	if g.countedIn != nil {
		*g.countedIn--
	}
	if use := g.member.uses[g.ticket.tool]; use != nil {
		use.noteRun(g.took)
	}
}

func (u *toolUse) noteRun(took time.Duration) {
	switch {
	case took >= longCall:
		u.streak = 0
	case took > 0 && took <= delayedCall:
		u.streak = min(u.streak+1, callsPerPlace)
	}
}

// park keeps a waiter that has its grant in the pool.
func (p *Pool) park(w *waiter) {
	p.everParked++
	w.number, w.wasParked = p.everParked, true
	w.sawFree = p.workerForMove() != nil
	w.parked.Value, w.order.Value = w, w
	w.round, w.isFirst = p.nextRound(w.given.member, w.ticket.flow)
	insertByRound(&w.given.member.parked, &w.parked)
	if w.home == nil {
		insertByRound(&p.parkedForAny, &w.order)
	}
	if w.isMover {
		p.movers.Push(&w.mover)
	}
}

// nextRound is the first round, after the present one, in which a queue name has no call parked at m.
func (p *Pool) nextRound(m *Member, flow fairqueue.Flow) (round uint64, isFirst bool) {
	if m.parked.Head == nil {
		m.parkedRound = p.parkedRound
	}
	for l := m.parked.Tail; l != nil; l = l.Prev() {
		if l.Value.ticket.flow == flow {
			return l.Value.round + 1, false
		}
	}
	return m.parkedRound + 1, true
}

func insertByRound(list *fairqueue.Fifo[*waiter], l *fairqueue.Link[*waiter]) {
	mark := list.Tail
	for mark != nil && l.Value.goesBefore(mark.Value) {
		mark = mark.Prev()
	}
	list.InsertAfter(l, mark)
}

// goesBefore orders parked calls by their rounds. Within a round, calls that have waited behind no call of their own queue name go
// first, and otherwise the oldest.
func (w *waiter) goesBefore(other *waiter) bool {
	switch {
	case w.round != other.round:
		return w.round < other.round
	case w.isFirst != other.isFirst:
		return w.isFirst
	}
	return w.number < other.number
}

// unpark reports whether the waiter was parked.
func (p *Pool) unpark(w *waiter) bool {
	if !w.parked.Listed() {
		return false
	}
	w.parked.Leave()
	p.parkedForAny.Remove(&w.order)
	p.movers.Remove(&w.mover)
	return true
}

func (p *Pool) isParked(w *waiter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return w.parked.Listed()
}

// sendParked lets the parked calls go that m can run now, in the order of their turns.
func (p *Pool) sendParked(m *Member, out *replies) {
	for w := p.nextParked(m); w != nil; w = p.nextParked(m) {
		p.parkedRound, w.given.member.parkedRound = max(p.parkedRound, w.round), w.round
		p.unpark(w)
		p.regrant(w, m, out)
	}
}

// regrant sends a waiter that was parked to m, which may be another worker than that of its grant.
func (p *Pool) regrant(w *waiter, m *Member, out *replies) {
	out.add(w)
	old := w.given
	if old.member == m {
		old.countSent()
		return
	}
	w.given = p.grant(m, w.ticket)
	w.given.countSent()
	p.releaseLocked(old, out)
}

// nextParked chooses between m's own parked calls and those of other workers; nil: m can run neither.
// Its own calls needn't wait for the end of all batched calls, which may never come. Nor do they wait for
// the end of all jobs and hooks, which are never parked: a call that one of those has overtaken follows it.
func (p *Pool) nextParked(m *Member) *waiter {
	var next *waiter
	if own := m.parked.Head; own != nil && !m.frozen && (m.slotsLeft() > 0 || own.Value.number <= m.overtaken) {
		next = own.Value
	}
	other := p.parkedForAny.Head
	if other == nil || next != nil && !other.Value.goesBefore(next) {
		return next
	}
	if m.state == poolstatus.WorkerReady && m.available() && m.takesStrangers() && !m.exclusive && !m.isBlocked() {
		return other.Value
	}
	return next
}

// flushAllParked sends all parked calls to their workers, because the host is about to end.
func (p *Pool) flushAllParked() {
	var out replies
	p.mu.Lock()
	for _, m := range p.serving {
		p.flushParked(m, &out)
	}
	p.mu.Unlock()
	out.send()
}

// flushParked sends m its parked calls. A worker that ends in order still runs them.
func (p *Pool) flushParked(m *Member, out *replies) {
	for m.parked.Head != nil {
		w := m.parked.Head.Value
		p.unpark(w)
		w.given.countSent()
		out.add(w)
	}
}

// revokeParked answers the parked calls of a dead or stuck worker as rejectPinned does, or has Checkout
// place them again if they take any worker.
func (p *Pool) revokeParked(m *Member, out *replies) {
	for m.parked.Head != nil {
		w := m.parked.Head.Value
		p.unpark(w)
		p.endGrant(w.given)
		w.given, w.err = nil, driver.ErrRevoked
		if w.home != nil {
			w.err = driver.SessionWorkerUnavailable(w.ticket.session)
		}
		out.add(w)
	}
}

// JobSlots is how many stored jobs may run at once. Only slots that run any tool count, since a job that waits in its worker
// would be lost with it. A pool that is all for jobs takes one more while it can grow, so that it does.
func (p *Pool) JobSlots() int {
	conf := p.Config()
	p.mu.Lock()
	defer p.mu.Unlock()
	slots := 0
	for _, m := range p.serving {
		if m.state == poolstatus.WorkerReady && !m.retiring {
			slots += m.slots - m.batchSlots
		}
	}
	if conf.JobShare >= 1 && p.want < conf.Scale.Max {
		return slots + 1
	}
	return max(int(conf.JobShare*float64(slots)), 1)
}
