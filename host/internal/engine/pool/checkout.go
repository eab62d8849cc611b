package pool

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Placement says which worker a call prefers: its session's home. A strict call takes no
// other worker. The zero value is for any worker.
type Placement struct {
	Home *Member
	// Strict is empty if any other worker will do. With AffinityHome, another worker will do once the
	// home is gone.
	Strict  driver.Affinity
	Session driver.SessionID
	Next    *Member // for a session without a home: the worker that has replaced its last home; nil: none
	// Settled says that the session is recorded and its home has had its first call, so that a
	// call neither writes to the registry nor runs a hook before it starts.
	Settled bool
	// Concurrent says that several calls of the session may wait for a slot at once.
	Concurrent bool
	// IsLast says that a closed pool takes the call too. It's a hook that saves a session for the next host.
	IsLast bool
}

// choosesHome reports whether the worker becomes the session's home.
func (at Placement) choosesHome() bool { return at.Session != "" && at.homeGone() }

// takesOtherWorker reports whether the call goes on once its home is gone.
func (at Placement) takesOtherWorker() bool {
	return at.Strict == "" || at.Strict == driver.AffinityHome
}

func (at Placement) homeGone() bool { return at.Home == nil || !at.Home.servesSessions() }

// waiter is a call that waits for a slot, of one worker or of any.
type waiter struct {
	ticket *Ticket
	home   *Member // nil: any
	// follows says that the call goes on to the session's next home once home is gone.
	follows bool

	entry  fairqueue.Entry[*waiter]
	since  time.Time               // when it began to wait; set once any worker will do
	order  fairqueue.Link[*waiter] // in Pool.arrivals, or in Pool.parkedForAny once it's parked
	number uint64                  // counts from 1 in that order
	parked fairqueue.Link[*waiter] // in Member.parked of the worker of given

	wasParked bool
	round     uint64 // in which a parked call has its turn
	isFirst   bool   // its queue name had no other call parked at its worker

	isQueued bool
	isMover  bool                    // its session may move, so any free worker may take it
	mover    fairqueue.Link[*waiter] // in Pool.movers, while a mover is queued or parked
	sawFree  bool                    // a worker was free at its last look

	shortWaitOver <-chan struct{}

	granted chan *Grant // gets the grant, or nil when err is set
	err     error
	given   *Grant  // what granted will get
	after   *waiter // the next in replies
}

// Checkout grants a slot. It prefers the session's home, then a worker that runs no call,
// the latest used first, then any worker with room. If there is none, it blocks until the
// call's turn has come, and takes the slot that gets free. After ReadKeys, a call without a
// session prefers a worker that has its key.
//
// It fails with queue_full, queue_timeout, no_workers, worker_busy,
// session_worker_unavailable, session_moved, fenced, call_cycle, conflict, draining or the error of ctx.
func (p *Pool) Checkout(ctx context.Context, at Placement, t *Ticket) (*Grant, error) {
	if p.Config().Settings.Sandbox != "" {
		if err := p.checkReadPaths(ctx, &at, t); err != nil {
			return nil, err
		}
	}
	g, w, err := p.takeOrQueue(at, t)
	if w == nil {
		p.TellIfFull(err)
		return g, err
	}
	g, err = p.await(ctx, w)
	if errors.Is(err, driver.ErrRevoked) {
		t.WasRevoked()
		return p.Checkout(ctx, at, t)
	}
	if g == nil || !g.prefetched || !g.revocable || at.Home == nil || p.Alive(at.Home) {
		return g, err
	}
	// The home has gone meanwhile. The call has a hook to run now, which mustn't wait in a worker.
	p.release(g)
	t.WasRevoked()
	return p.Checkout(ctx, at, t)
}

// await waits for the answer to a waiter.
func (p *Pool) await(ctx context.Context, w *waiter) (*Grant, error) {
	t := w.ticket
	defer p.endWait(w)
	if g, answered := p.waitShortly(ctx, w); answered {
		return g, w.err
	}
	moveIsDue := w.startMoveTimer()
	for {
		select {
		case <-moveIsDue:
			p.considerMove(w)
		case g := <-w.granted:
			return g, w.err
		case <-ctx.Done():
			p.giveUp(w)
			return nil, errdefs.Ended(ctx, "while it waited for a worker of pool "+p.name)
		case <-t.left:
			p.giveUp(w)
			return nil, driver.SessionMoved(t.session)
		case <-t.leaseOver:
			p.giveUp(w)
			return nil, driver.NoLease()
		case <-t.Expired():
			if p.isParked(w) {
				t.renew()
				continue
			}
			if w.home == nil && t.renewForStart() {
				continue
			}
			if w.home != nil && t.renewForHome(w.home) {
				continue
			}
			if left, given := p.abandon(w); !left {
				return given, w.err
			}
			return nil, p.queueTimeout(w.home)
		}
	}
}

// endWait is called when a waiter has its answer. QueueTimeout doesn't apply to a parked call, so the time begins anew
// for one that must check out again.
func (p *Pool) endWait(w *waiter) {
	if w.wasParked {
		w.ticket.renew()
	}
	p.reuse(w)
}

// newWaiter makes a waiter, or takes one that reuse has kept.
func (p *Pool) newWaiter(t *Ticket) *waiter {
	w, _ := p.spareWaiters.Get().(*waiter)
	if w == nil {
		w = &waiter{granted: make(chan *Grant, 1)}
	}
	w.ticket = t
	w.entry = fairqueue.Entry[*waiter]{Value: w, Class: t.class, Flow: t.flow, Weight: t.flow.Weight(p.Config().Weights), First: t.served}
	return w
}

// reuse keeps a waiter for another call. It must be in no queue, and its answer must have
// been received.
func (p *Pool) reuse(w *waiter) {
	*w = waiter{granted: w.granted}
	p.spareWaiters.Put(w)
}

// takeOrQueue grants a slot at once, or returns the waiter that it has queued.
func (p *Pool) takeOrQueue(at Placement, t *Ticket) (*Grant, *waiter, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isClosed() && !at.IsLast {
		return nil, nil, p.refusal()
	}
	if at.Strict == driver.AffinityHome && at.homeGone() {
		at.Strict = ""
	}
	if t.keyed != nil {
		p.noteKeys(t.keyed)
	}
	t.movesFrom = nil
	t.revocable = t.mayRevoke && (t.session == "" || at.Settled && !at.homeGone())
	return p.place(at, t)
}

// place grants a slot at once, or returns the waiter that it has queued. The pool's mutex is
// held.
func (p *Pool) place(at Placement, t *Ticket) (*Grant, *waiter, error) {
	if err := at.refuse(); err != nil {
		return nil, nil, err
	}
	if p.Config().Settings.PerSession && at.homeGone() {
		if err := p.refuseClaim(t); err != nil {
			return nil, nil, err
		}
	}
	if m := p.pick(at, t); m != nil {
		t.drop()
		g, w := p.grantOrPark(m, at, t)
		return g, w, nil
	}
	if at.Strict == driver.AffinityStrictFailFast {
		return nil, nil, workerBusy(at.Home.id)
	}
	if err := t.take(); err != nil {
		return nil, nil, err
	}
	w, err := p.enqueue(at, t)
	if err != nil && at.Strict == driver.AffinityHome && !at.Home.exclusive {
		// The home's slots are held by calls that wait for this call, so it takes another worker.
		t.away = true
		at.Strict = ""
		return p.place(at, t)
	}
	return nil, w, err
}

// grantOrPark grants m to a call that has just arrived. It returns a waiter instead if the call is parked.
func (p *Pool) grantOrPark(m *Member, at Placement, t *Ticket) (*Grant, *waiter) {
	g := p.grant(m, t)
	if !p.mustPark(m, t) {
		g.countSent()
		return g, nil
	}
	w := p.newWaiter(t)
	w.given = g
	if at.Strict != "" {
		w.home = at.Home
		w.follows = at.Strict == driver.AffinityHome
	}
	w.shortWaitOver = p.nextShortWaitEnd(w)
	p.park(w)
	return nil, w
}

// refuse fails for a strict call whose worker is gone.
func (at Placement) refuse() error {
	if at.Strict != "" && at.homeGone() {
		return driver.SessionWorkerUnavailable(at.Session)
	}
	return nil
}

// pick chooses a worker that has room; nil: there is none. A free slot goes before a place
// behind a running call.
//
// A nested call is never prefetched, since it could wait in the worker for its own
// ancestor. Nor is a call that would rather fail than wait, nor any call while others wait
// for a slot.
func (p *Pool) pick(at Placement, t *Ticket) *Member {
	if t.choosesByKey() {
		return p.pickByKey(t)
	}
	if at.Home != nil && at.Home.available() {
		if at.Strict == "" && at.Home.isOccupied() && p.idle.Head != nil {
			return p.idle.Head.Value // the home's free slots are only for batches
		}
		if at.Strict == "" && p.partly.Head != nil && p.mustPark(at.Home, t) {
			return p.partly.Head.Value
		}
		return at.Home
	}
	if at.Next != nil && at.Next.state == poolstatus.WorkerReady && at.Next.available() && !p.mustPark(at.Next, t) && at.Next.takesStrangers() {
		return at.Next
	}
	if at.Strict == "" {
		if m := p.freeWorker(at.choosesHome()); m != nil {
			return m
		}
	}
	p.auto.noteContender(t, at)
	needsSlot := t.class == fairqueue.Nested || at.Strict == driver.AffinityStrictFailFast
	if !p.mayPrefetch(t) || needsSlot || p.queue.Len() > 0 {
		return nil
	}
	return p.pickBehind(at)
}

// homeLead is how many more calls than another worker a home may have, and still be preferred.
const homeLead = 16

// pickBehind chooses a worker that takes a call beyond its slots; nil: there is none.
func (p *Pool) pickBehind(at Placement) *Member {
	var other *Member
	if at.Strict == "" {
		other = p.prefetchWorker()
	}
	if at.Home == nil || !p.takesArrival(at.Home) {
		return other
	}
	if other != nil && p.Config().Prefetch == 0 && at.Home.busy > other.busy+homeLead {
		return other
	}
	return at.Home
}

// enqueue queues a call. A strict call goes into the queue of its session's home.
func (p *Pool) enqueue(at Placement, t *Ticket) (*waiter, error) {
	w := p.newWaiter(t)
	q := &p.queue
	if at.Strict != "" {
		w.home = at.Home
		w.follows = at.Strict == driver.AffinityHome
		if at.Home.pins == nil {
			at.Home.pins = &fairqueue.Pinned[*waiter]{}
		}
		q = &at.Home.pins.Queue
	}
	if err := p.noteWait(w); err != nil {
		t.drop()
		p.reuse(w)
		return nil, err
	}
	q.Push(&w.entry)
	t.hasQueued, w.isQueued = true, true
	t.waiter = w
	if t.move != nil {
		w.sawFree = p.workerForMove() != nil
	}
	w.shortWaitOver = p.nextShortWaitEnd(w)
	p.noteArrival(w)
	p.auto.countWaiter(t, 1)
	p.countKeyed(t, 1)
	return w, nil
}

// abandon takes a waiter out of the queue, or unparks it, and reports whether it was still there. If it
// was answered in the same moment, the answer is returned.
func (p *Pool) abandon(w *waiter) (left bool, g *Grant) {
	var out replies
	p.mu.Lock()
	left = w.entry.Leave()
	if left {
		p.forgetWait(w)
	}
	if p.unpark(w) {
		left = true
		p.releaseLocked(w.given, &out)
	}
	if p.readPaths.version.Load() > 0 { // An old worker may have been kept for this call.
		p.wakeReconciler()
	}
	p.mu.Unlock()
	out.send()
	if left {
		return true, nil
	}
	return false, <-w.granted // the answer is on its way
}

// giveUp abandons a waiter, and passes on a slot that came in the same moment.
func (p *Pool) giveUp(w *waiter) {
	if _, g := p.abandon(w); g != nil {
		p.release(g)
	}
}

// queueTimeout is the error of a call that has waited for QueueTimeout; a nil home: for any worker.
func (p *Pool) queueTimeout(home *Member) error {
	p.mu.Lock()
	ready, last := p.ready, p.startErr
	needsStart := p.Config().Settings.PerSession || p.readPaths.isRenewing
	p.mu.Unlock()
	wait := p.Config().QueueTimeout
	switch {
	case home != nil:
		return p.withSlotsHint(errdefs.New(errdefs.QueueTimeout, "worker %s, its session's home, wasn't free for %s", home.id, wait))
	case last != nil && needsStart:
		return errdefs.Wrap(errdefs.NoWorkers, last, "pool %s couldn't start a worker for the call within %s", p.name, wait)
	case ready > 0:
		return p.withSlotsHint(errdefs.New(errdefs.QueueTimeout, "no worker of pool %s was free for %s", p.name, wait))
	case last != nil:
		return errdefs.Wrap(errdefs.NoWorkers, last, "pool %s has had no live worker for %s", p.name, wait)
	}
	return errdefs.New(errdefs.NoWorkers, "pool %s has had no live worker for %s", p.name, wait)
}

// replies are waiters that have left their queue. They are answered after the pool's mutex
// is unlocked.
type replies struct{ first, last *waiter }

func (a *replies) add(w *waiter) {
	if a.last == nil {
		a.first = w
	} else {
		a.last.after = w
	}
	a.last = w
}

func (a *replies) send() {
	for w := a.first; w != nil; {
		next := w.after
		w.granted <- w.given
		w = next
	}
}

// rejectAll answers all calls of a queue with an error; the pool's mutex is held.
func (p *Pool) rejectAll(q *fairqueue.Queue[*waiter], why func(*waiter) error, out *replies) {
	for w := q.Pop(); w != nil; w = q.Pop() {
		if !w.follows { // a call that follows its session keeps its ticket
			w.ticket.drop()
		}
		p.forgetWait(w)
		w.err = why(w)
		out.add(w)
	}
}

// Overloaded reports whether more than Spill calls wait for each slot that they can get, or the pool is full.
func (p *Pool) Overloaded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if conf := p.Config(); conf.Settings.PerSession {
		return p.queue.Len() > conf.Spill*p.want || p.refuseClaim(&Ticket{}) != nil
	}
	return p.queue.Len()+p.auto.held > p.Config().Spill*max(p.readySlots, 1)
}
