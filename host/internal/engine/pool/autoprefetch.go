package pool

import (
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
)

const (
	// prefetchWork is about how long it may take to run all calls that wait in one worker.
	prefetchWork = 10 * time.Millisecond
	// shortCall is the mean time of calls above which none is prefetched.
	shortCall = 500 * time.Microsecond
	// delayedCall replaces shortCall while one of the last recentCalls was short. On a machine whose cores
	// are all busy, most of a short call's time is spent waiting for a core, which prefetching saves.
	delayedCall = 2 * time.Millisecond
	recentCalls = 32
	// longCall is the time of a single call that ends all prefetching. Shorter delays are usual
	// on a machine whose cores are all busy.
	longCall = 20 * time.Millisecond
	// pauseCalls is how many short calls in a row it takes to begin again.
	pauseCalls = 32
	// sharedCalls is how many short calls it takes after another caller or priority had to wait.
	sharedCalls = 512
	// callsPerPlace is how many short calls earn one more place. A long call halves the places, so
	// long calls hold up fewer than two calls in a hundred, however often they come.
	callsPerPlace = 128
	// meanWeight is the number of recent calls that the mean stands for.
	meanWeight = 256
)

// autoPrefetch decides how many calls a worker is given beyond its slot; the pool's mutex
// guards it.
//
// A caller can't tell such a call from one that waits in the queue. It counts against
// QueueSize, and its worker gives it back when it's slow or dead (driver.Revoker). A worker
// runs its calls in order, so there is prefetching only while order of arrival is fair. That is so
// while all waiting calls have the same priority, and either the same caller or each a session of its own.
type autoPrefetch struct {
	streak int           // counts short calls; a long call halves it
	pause  int           // short calls that have to come before the next one is prefetched
	mean   time.Duration // the mean time for which a call holds its slot
	slow   int           // calls in a row that weren't short
	last   contender     // of the last call that found no free slot

	irrevocable int // waiting calls that can't be prefetched, and mustn't be overtaken
	held        int // calls that wait in workers
}

func (a *autoPrefetch) depth() int {
	limit := delayedCall
	if a.slow >= recentCalls {
		limit = shortCall
	}
	if a.pause > 0 || a.irrevocable > 0 || a.mean > limit {
		return 0
	}
	return min(a.streak/callsPerPlace, int(prefetchWork/max(a.mean, 1)))
}

// contender is a group of calls among which order of arrival is fair.
type contender struct {
	flow  fairqueue.Flow
	class fairqueue.Class
	// takesTurns stands for all sessions that are flows of their own and run one call at a time. They
	// weigh the same, and none can have two calls waiting.
	takesTurns bool
}

// noteContender looks at a call that has found no free slot.
func (a *autoPrefetch) noteContender(t *Ticket, at Placement) {
	c := contender{flow: t.flow, class: t.class}
	if t.session != "" && !at.Concurrent && t.flow == fairqueue.FlowOf("", string(t.session)) {
		c = contender{class: t.class, takesTurns: true}
	}
	if c != a.last {
		a.last = c
		a.pause = sharedCalls
	}
}

// countWaiter counts a call that enters a queue (1) or leaves it (-1).
func (a *autoPrefetch) countWaiter(t *Ticket, n int) {
	if !t.revocable {
		a.irrevocable += n
	}
}

func (a *autoPrefetch) noteRun(took time.Duration) {
	if took >= longCall {
		a.backOff()
		return
	}
	a.slow = min(a.slow+1, recentCalls)
	if took <= shortCall {
		a.slow = 0
	}
	a.pause = max(a.pause-1, 0)
	a.streak = min(a.streak+1, maxPrefetch*callsPerPlace)
	a.mean += (took - a.mean) / time.Duration(min(a.streak, meanWeight))
}

// backOff ends prefetching for now. The calls that one delay has held up count once.
func (a *autoPrefetch) backOff() {
	if a.pause == 0 {
		a.streak /= 2
	}
	a.pause = max(a.pause, pauseCalls)
}

// prefetchDepth is how many calls a worker may have beyond its slots.
func (p *Pool) prefetchDepth(m *Member) int {
	fixed := p.Config().Prefetch
	if fixed > 0 || m.busy == 0 || m.revocable < m.busy || m.stalled || p.holdsEnough() {
		return fixed
	}
	return p.auto.depth()
}

// mayPrefetch reports whether a call that has found no free slot may wait in a worker.
func (p *Pool) mayPrefetch(t *Ticket) bool {
	if p.Config().Prefetch > 0 {
		return true
	}
	return t.revocable && p.queued() < p.Config().QueueSize && !p.holdsEnough()
}

// holdsEnough reports whether half of QueueSize waits in workers. Those calls can't give way in a full queue.
func (p *Pool) holdsEnough() bool { return 2*p.auto.held >= p.Config().QueueSize }

// queued is how many calls count against QueueSize.
func (p *Pool) queued() int { return p.waiting + p.auto.held }

// AllowRevoking says that the call is placed again if its run ends with driver.ErrRevoked. With
// Barrier.ErrorTypes that has no effect, because no call may follow a call that taints its worker.
func (t *Ticket) AllowRevoking() {
	c := t.pool.Config()
	t.mayRevoke = c.AutoPrefetch && c.Prefetch == 0 && len(c.Barrier.ErrorTypes) == 0 && t.line == nil && !t.isJob
}

// WasRevoked gives a call the place in the queue that it had before it was prefetched.
func (t *Ticket) WasRevoked() {
	t.served = true
	t.revoked = true
}

// noteEnd learns from a grant that is released.
func (p *Pool) noteEnd(g *Grant) {
	m := g.member
	if g.revocable {
		m.revocable--
	}
	m.stalled = g.revoked
	if g.revoked {
		p.auto.backOff()
	} else if g.took > 0 {
		p.auto.noteRun(g.took)
	}
}

// Revocable reports whether the grant's run is to be started as revocable. That can hold
// for a run with a slot too, since a prefetched call may reach the worker before it.
func (g *Grant) Revocable() bool { return g.revocable }

func (m *Member) canRevoke() bool {
	r := m.started()
	return r != nil && r.CanRevoke()
}

// countHeld counts a grant that begins (1) or ceases (-1) to wait in its worker.
func (p *Pool) countHeld(g *Grant, n int) {
	if g.revocable {
		p.auto.held += n
	}
}
