package pool

import (
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Grant is a call's slot on a worker, or its place behind the running calls there, until
// Release.
//
// The slot is held until the tool has stopped, however early its caller leaves, because a
// cancelled Python loop goes on for a while, and another call would meet it on the same
// thread.
type Grant struct {
	released    atomic.Bool
	member      *Member
	ticket      *Ticket // of the call; only its constant fields are read
	worker      driver.Worker
	epoch       atomic.Uint64             // of the call's session; zero: none
	local       atomic.Bool               // the session never leaves its node
	cancelledAt atomic.Pointer[time.Time] // nil: its call is still wanted
	outlives    atomic.Bool               // its call can be left to the next host
	revocable   bool
	run         atomic.Value  // the driver.Running of a revocable grant, once it's started
	revoked     bool          // its worker has given the call back; set before Release
	took        time.Duration // how long its run had the slot; set before Release
	use         *keyUse       // nil in a pool without keyed resources

	// TimeLeft sets these, in the goroutine that later reclaims the slot.
	wasWaiting bool          // the call waited for a batch at the last look
	waitedFor  time.Duration // for how long it had its slot without running
	overran    bool          // the run is beyond its tool's own timeout

	// The pool's mutex guards these.
	unresponsive bool // its call doesn't stop
	stall        stall
	countedIn    *int                   // Member.batched or Member.unbatched; nil: neither
	place        fairqueue.Link[*Grant] // in Member.running or Member.prefetched
	gotSlot      chan struct{}          // closed once a prefetched call has a slot; nil: nothing waits for that

	prefetched bool         // the call had no slot at first, and waited in its worker
	slotSince  atomic.Int64 // when such a call got a slot, in nanoseconds after the pool's epoch; zero: it hasn't yet
}

// Member is the worker that the slot belongs to.
func (g *Grant) Member() *Member { return g.member }

// Pool is the pool of the grant's worker.
func (g *Grant) Pool() *Pool { return g.member.pool }

// Worker runs the call.
func (g *Grant) Worker() driver.Worker { return g.worker }

// Lineage names the calls that the grant's own call is nested in; nil: none.
func (g *Grant) Lineage() *Lineage { return g.ticket.line }

// IsAway reports whether the call takes another worker than its session's home, since it's
// nested in the calls that hold the home's slots.
func (g *Grant) IsAway() bool { return g.ticket.away }

// BindSession notes the epoch of the call's session, and whether the session is local,
// that is never leaves this node.
func (g *Grant) BindSession(epoch uint64, local bool) {
	g.epoch.Store(epoch)
	if local {
		g.local.Store(true)
	}
}

// Release frees the slot; the second time it does nothing.
func (g *Grant) Release() { g.member.pool.release(g) }

// slotAt reports whether the call was prefetched, and when it got its slot; zero: it
// hasn't yet.
func (g *Grant) slotAt() (at time.Time, waited bool) {
	if since := g.slotSince.Load(); since != 0 {
		at = g.member.pool.epoch.Add(time.Duration(since))
	}
	return at, g.prefetched
}

// slotGiven returns a channel that is closed once the call has a slot, or nil if it has one already.
func (g *Grant) slotGiven() <-chan struct{} {
	p := g.member.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if !g.prefetched || g.slotSince.Load() != 0 {
		return nil
	}
	if g.gotSlot == nil {
		g.gotSlot = make(chan struct{})
	}
	return g.gotSlot
}

// grant takes a slot of m, or a place behind its running calls if none is free.
func (p *Pool) grant(m *Member, t *Ticket) *Grant {
	g := &Grant{member: m, worker: m.worker, ticket: t}
	g.place.Value = g
	m.enter()
	m.claimFor(t)
	if p.keys != nil {
		g.use = p.keys.beginUse(m, t)
	}
	if t.isStored {
		m.storedJobs.Add(1)
	}
	g.revocable = t.revocable && t.movesFrom == nil && m.canRevoke()
	if g.revocable {
		m.revocable++
	}
	if m.busy <= m.slots {
		m.running.Push(&g.place)
	} else {
		g.prefetched = true
		m.prefetched.Push(&g.place)
		p.countHeld(g, 1)
	}
	p.list(m)
	return g
}

// release frees a grant's slot; the second time it does nothing.
func (p *Pool) release(g *Grant) {
	if g.released.Swap(true) {
		return
	}
	var out replies
	p.mu.Lock()
	p.releaseLocked(g, &out)
	p.mu.Unlock()
	out.send()
}

func (p *Pool) releaseLocked(g *Grant, out *replies) {
	p.endGrant(g)
	p.grantWaiting(g.member, out)
	g.member.checkDrained()
}

// endGrant takes a call off its worker. The first prefetched call gets the slot.
func (p *Pool) endGrant(g *Grant) {
	m := g.member
	m.leave(g)
	if g.ticket.isStored {
		m.storedJobs.Add(-1)
	}
	p.unstall(g)
	p.noteEnd(g)
	g.countEnded()
	if g.use != nil {
		p.keys.endUse(g)
	}
	if m.prefetched.Remove(&g.place) {
		p.countHeld(g, -1)
		return
	}
	m.running.Remove(&g.place)
	if next := m.prefetched.Pop(); next != nil {
		m.running.Push(next)
		p.countHeld(next.Value, -1)
		next.Value.slotSince.Store(int64(time.Since(p.epoch)))
		if next.Value.gotSlot != nil {
			close(next.Value.gotSlot)
		}
	}
}

// grantWaiting gives the free slots of m to calls that wait, and lists m by the room that
// is left. The caller sends the answers after unlocking the mutex.
//
// A worker whose process has ended gets no call. Its calls end before its seat notices, so
// each release checks that.
func (p *Pool) grantWaiting(m *Member, out *replies) {
	inService := m.state == poolstatus.WorkerReady || m.state == poolstatus.WorkerDraining
	if !inService || m.ended() {
		return
	}
	p.sendParked(m, out)
	for w := p.nextWaiter(m); w != nil; w = p.nextWaiter(m) {
		if p.unpark(w) {
			p.regrant(w, m, out)
			continue
		}
		w.ticket.drop()
		p.forgetWait(w)
		if m.exclusive && m.claim == nil {
			w.err = p.refuseClaim(w.ticket)
		}
		if w.err != nil {
			out.add(w)
			continue
		}
		w.given = p.grant(m, w.ticket)
		if p.mustPark(m, w.ticket) {
			p.park(w)
		} else {
			w.given.countSent()
			out.add(w)
		}
		if w.ticket.class == fairqueue.Nested && !m.available() {
			break // a prefetched call might reach the worker before the nested call, and take its slot
		}
	}
	p.list(m)
}

// nextWaiter takes the call that m is to run next out of its queue; nil: m has no room, or
// no call waits for it.
func (p *Pool) nextWaiter(m *Member) *waiter {
	if m.waitsWithOldSandbox() && !m.frozen {
		return p.nextForOldSandbox(m)
	}
	if m.state == poolstatus.WorkerDraining || (!m.takesStrangers() && !m.frozen) {
		return m.popPinned()
	}
	if !m.available() && (!p.canPrefetch(m) || p.queue.Nested()) {
		return nil
	}
	if m.pins.Preferred(&p.queue, p.ready) {
		return m.pins.Pop()
	}
	if p.hasKeyedWaiters() {
		return p.nextByKey(m)
	}
	if p.queue.Len() == 0 {
		return p.nextMover(m)
	}
	return p.queue.Pop()
}

// freeWorker gives a worker with a free slot; nil: there is none. It prefers the worker
// that was used last among the workers that run no call, so that the others stay idle, can be
// stopped, and needn't be in the cache. Workers that already run calls take turns, and a
// slot that is only for batches comes last.
//
// spread says that the worker will be the home of the call's session. Then freeWorker takes the
// worker that was used longest ago, so that homes spread over the workers.
func (p *Pool) freeWorker(spread bool) *Member {
	switch {
	case spread && p.idle.Tail != nil:
		return p.idle.Tail.Value
	case p.idle.Head != nil:
		return p.idle.Head.Value
	case p.partly.Head != nil:
		return p.partly.Head.Value
	case p.occupied.Head != nil:
		return p.occupied.Head.Value
	}
	return nil
}

// prefetchWorker gives a worker that may be given a call beyond its slots; nil: there is
// none.
func (p *Pool) prefetchWorker() *Member {
	for l := p.full.Head; l != nil; l = p.full.Head {
		if p.takesArrival(l.Value) {
			return l.Value
		}
		p.full.Remove(l) // it has no room any more
	}
	return nil
}

// canPrefetch reports whether a worker may be given a call beyond its slots, so that it
// has the next call at hand when a call ends. No call overtakes a nested call that waits for
// this worker.
//
// If the worker dies, a prefetched call fails as a call that may have run, unless its driver can
// prove that the call hasn't begun.
func (p *Pool) canPrefetch(m *Member) bool {
	return m.state == poolstatus.WorkerReady && !m.frozen && !m.exclusive && m.busy < m.slots+p.prefetchDepth(m) && !m.pins.Nested()
}

// takesArrival is canPrefetch for a call that has just arrived. Such a call mustn't overtake those
// that wait for this worker alone.
func (p *Pool) takesArrival(m *Member) bool { return m.pins.Len() == 0 && p.canPrefetch(m) }

// list puts a worker into the list for its room. A worker without calls goes to the front,
// since it's the latest used; the others go to the end, so that calls spread. A full worker with
// fewer calls than the first goes to the front too, so that it gets the next calls in one write.
func (p *Pool) list(m *Member) {
	p.unlist(m)
	switch {
	case m.state != poolstatus.WorkerReady, m.frozen, !m.takesStrangers():
	case m.busy == 0:
		p.idle.PushFront(&m.free)
	case m.hasFreeSlot():
		p.partly.Push(&m.free)
	case m.busy < m.slots:
		p.occupied.Push(&m.free)
	case !p.canPrefetch(m):
	case p.full.Head != nil && m.busy < p.full.Head.Value.busy:
		p.full.PushFront(&m.free)
	default:
		p.full.Push(&m.free)
	}
}

func (p *Pool) unlist(m *Member) {
	m.free.Leave()
}

// CountStart counts a start on the grant's worker. If it's the call's first start, waited is how
// long the call has waited for it. Any further start counts as a retry.
func (g *Grant) CountStart(first bool, waited time.Duration) {
	g.member.runs.Start()
	if first {
		g.member.pool.calls.Start(waited)
	} else {
		g.member.pool.calls.Retry()
	}
}

// CountRestart counts the start of a call that was revoked, which is no retry.
func (g *Grant) CountRestart() { g.member.runs.Start() }

// CountError counts an error at the grant's worker.
func (g *Grant) CountError(r errdefs.Reason) { g.member.runs.Fail(r) }

// CountRun counts the time in which a run had a slot, until now. The arguments are those of
// SlotTime.
func (g *Grant) CountRun(from, now time.Duration, epoch time.Time) {
	if d, ok := g.SlotTime(from, now, epoch); ok {
		g.member.runs.Ran(d)
		g.took = d
	}
}

// SlotTime returns how long a run has had a slot, and false if it never had one. from is when the
// run was started; a call that waited in its worker got its slot later. from and now are times on a
// clock that began at epoch.
func (g *Grant) SlotTime(from, now time.Duration, epoch time.Time) (time.Duration, bool) {
	if at, waited := g.slotAt(); waited {
		if at.IsZero() {
			return 0, false
		}
		from = max(from, at.Sub(epoch))
	}
	return now - from, true
}
