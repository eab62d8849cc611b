package pool

import (
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callkeys"
	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// A call without a session prefers a worker that has its key, which is called a holder here. The call waits in the pool's
// one queue, so all rules of that queue apply to it. When its turn comes at another worker, it may pass that worker over, and
// keeps its place. It does so for a bounded time, and only if a holder is expected to be free before a load would end.

const (
	// maxLooks is how many waiting calls, or free workers, one decision looks at.
	maxLooks = 128
	// leastRun is what a call counts for at least when it overtakes another.
	leastRun = time.Millisecond
)

// keyedCall is the part of a ticket whose tool takes keyed resources. The pool's mutex guards all but the first three fields.
type keyedCall struct {
	ticket  *Ticket
	keys    []callkeys.Key
	chooses bool // the call chooses its worker by a key; otherwise its session decides

	key       callkeys.Key               // the one of keys that takes longest to load
	awaits    *Member                    // the holder for which it passes other workers over; nil: none
	place     fairqueue.Link[*keyedCall] // in that holder's awaitedBy
	run       time.Duration              // its part of that holder's backlog
	timer     *time.Timer                // ends that wait
	hasWaited bool                       // it has passed a worker over; once its patience has ended, it takes any worker
	overtaken time.Duration              // how long the calls run that have overtaken it
}

// ReadKeys notes which keyed resources the call needs. It's called before Checkout, and keeps nothing of the payload.
func (t *Ticket) ReadKeys(r *driver.Request) {
	tools := t.pool.Tools()
	if tools == nil || tools.keyReaders == nil {
		return
	}
	reader := tools.keyReaders[t.tool]
	if reader == nil {
		return
	}
	if keys := reader.Keys(r.Payload, r.MorePayload); keys != nil {
		t.keyed = &keyedCall{ticket: t, keys: keys, chooses: t.session == "" && !t.pool.Config().Settings.PerSession}
		t.keyed.place.Value = t.keyed
	}
}

func (t *Ticket) choosesByKey() bool { return t.keyed != nil && t.keyed.chooses }

// noteKeys prepares a checkout of a keyed call.
func (p *Pool) noteKeys(c *keyedCall) {
	if p.keys == nil {
		p.keys = newKeyCaches()
	}
	c.key = c.keys[0]
	for _, key := range c.keys[1:] {
		if p.keys.loadTime(key.Resource) > p.keys.loadTime(c.key.Resource) {
			c.key = key
		}
	}
}

// pickByKey is pick for a call that chooses by its key.
func (p *Pool) pickByKey(t *Ticket) *Member {
	c := t.keyed
	holder, isFree := p.bestHolder(c)
	if isFree {
		if holder.busy > 0 && p.spreads(c) {
			return p.workerForLoad(c)
		}
		return holder
	}
	if other := p.workerForLoad(c); other != nil {
		if p.queued() < p.Config().QueueSize && p.awaitHolder(c, time.Now()) {
			return nil
		}
		return other
	}
	p.auto.noteContender(t, Placement{})
	if holder != nil && p.mayPrefetch(t) && t.class != fairqueue.Nested && p.queue.Len() == 0 && p.takesArrival(holder) {
		return holder
	}
	return nil
}

// takesKeyedCalls reports whether m takes calls without a session, now or once it has room.
func (m *Member) takesKeyedCalls() bool {
	return m.state == poolstatus.WorkerReady && !m.frozen && m.takesStrangers() && !m.ended()
}

// bestHolder prefers a holder that would begin the call at once, and then the least busy. It returns nil if there is none.
func (p *Pool) bestHolder(c *keyedCall) (best *Member, isFree bool) {
	for _, k := range p.keys.copies[c.key.ID] {
		m := k.member
		if !m.takesKeyedCalls() {
			continue
		}
		begins := m.available() && !p.mustPark(m, c.ticket) && (!c.ticket.isJob || m.hasFreeSlot())
		if best == nil || begins && !isFree || begins == isFree && m.busy < best.busy {
			best, isFree = m, begins
		}
	}
	return best, isFree
}

// spreads reports whether a key is to be loaded on one more worker, since the lack of that copy has cost as much time as a
// load. Each call alone may be quicker if it waits. The answer is true once.
func (p *Pool) spreads(c *keyedCall) bool {
	copies := p.keys.copies[c.key.ID]
	var crowded time.Duration
	for _, k := range copies {
		crowded += k.crowded
	}
	if p.idle.Head == nil || crowded < p.keys.loadTime(c.key.Resource) {
		return false
	}
	for _, k := range copies {
		k.crowded = 0
	}
	return true
}

// workerForLoad returns the free worker at which the call's key evicts least; nil: none is free. A slot that is only for
// batches comes last, and so does a holder.
func (p *Pool) workerForLoad(c *keyedCall) *Member {
	var best eviction
	for _, list := range []*fairqueue.Fifo[*Member]{&p.idle, &p.partly, &p.occupied} {
		if list == &p.occupied && best.member != nil {
			break
		}
		looks := 0
		for l := list.Head; l != nil && looks < maxLooks; l = l.Next() {
			looks++
			if e := p.evictionAt(l.Value, c.key); !l.Value.ended() && (best.member == nil || e.isLess(best)) {
				best = e
			}
		}
	}
	return best.member
}

// eviction is what the load of a key costs a worker.
type eviction struct {
	member   *Member
	isHolder bool
	usedAt   time.Time // of the key that has to go; zero: none has to
	held     int
}

func (p *Pool) evictionAt(m *Member, key callkeys.Key) eviction {
	e := eviction{member: m, isHolder: p.keys.find(m, key.ID) != nil}
	if m.cache == nil || m.cache.byResource[key.Resource] == nil {
		return e
	}
	cache := m.cache.byResource[key.Resource]
	e.held = cache.Len()
	victim := cache.Tail
	for range cache.Len() - key.Keep { // Loads that are under way evict these.
		victim = victim.Prev()
	}
	if e.held >= key.Keep {
		e.usedAt = victim.Value.usedAt
	}
	return e
}

func (e eviction) isLess(other eviction) bool {
	switch {
	case e.isHolder != other.isHolder:
		return other.isHolder
	case !e.usedAt.Equal(other.usedAt):
		return e.usedAt.Before(other.usedAt)
	case e.member.busy != other.member.busy:
		return e.member.busy < other.member.busy
	}
	return e.held < other.held
}

// awaitHolder decides whether a call that has waited since then passes free workers over, and begins that wait. A nested call
// never does, because its ancestor may hold the holder's slot.
func (p *Pool) awaitHolder(c *keyedCall, since time.Time) bool {
	t := c.ticket
	if c.hasWaited || t.class == fairqueue.Nested {
		return false
	}
	now := time.Now()
	load := p.keys.loadTime(c.key.Resource)
	// A load elsewhere also evicts a key, so a holder that has just begun a load of its own is still worth the wait.
	// QueueTimeout bounds it for a job too, since a first run of the tool counts as a load.
	patience := min(load+load/2, p.Config().QueueTimeout/2-now.Sub(since))
	holder, wait := p.soonestHolder(c, now)
	if holder == nil || wait >= patience || p.spreads(c) {
		return false
	}
	c.awaits, c.hasWaited, c.run = holder, true, p.keys.runTime(t.tool)
	holder.cache.awaitedBy.Push(&c.place)
	holder.cache.backlog += c.run
	c.timer = time.AfterFunc(patience, func() { p.endPatience(c) })
	return true
}

// soonestHolder returns the holder that is expected to begin the call first, and when.
func (p *Pool) soonestHolder(c *keyedCall, now time.Time) (best *Member, soonest time.Duration) {
	for _, k := range p.keys.copies[c.key.ID] {
		if !k.member.takesKeyedCalls() {
			continue
		}
		if wait := k.member.expectedWait(now); best == nil || wait < soonest {
			best, soonest = k.member, wait
		}
	}
	return best, soonest
}

// expectedWait is how long a further call would wait for a holder. A run that is overdue is expected to be as late again.
func (m *Member) expectedWait(now time.Time) time.Duration {
	var first time.Duration
	looks := 0
	for l := m.running.Head; l != nil && looks < maxLooks; l = l.Next() {
		if u := l.Value.use; u != nil {
			if left := (u.expected - now.Sub(u.since)).Abs(); looks == 0 || left < first {
				first = left
			}
			looks++
		}
	}
	return first + m.cache.backlog/time.Duration(m.slots)
}

func (p *Pool) endPatience(c *keyedCall) {
	var out replies
	p.mu.Lock()
	if c.awaits != nil {
		p.stopAwaiting(c, &out)
	}
	p.mu.Unlock()
	out.send()
}

// stopAwaiting lets a queued call take any worker, and gives it one that is free.
func (p *Pool) stopAwaiting(c *keyedCall, out *replies) {
	c.leaveHolder()
	for c.ticket.waiter != nil {
		m, queued := p.workerForLoad(c), p.queue.Len()
		if m == nil {
			return
		}
		p.grantWaiting(m, out)
		if p.queue.Len() == queued {
			return
		}
	}
}

func (c *keyedCall) leaveHolder() {
	if c == nil || c.awaits == nil {
		return
	}
	c.timer.Stop()
	c.place.Leave()
	c.awaits.cache.backlog -= c.run
	c.awaits = nil
}

// countKeyed counts a call that enters the queue (1) or leaves it (-1).
func (p *Pool) countKeyed(t *Ticket, n int) {
	if t.choosesByKey() {
		p.keys.waiting += n
	}
}

// hasKeyedWaiters reports whether a queued call chooses by its key. Only then can a worker be free while calls wait.
func (p *Pool) hasKeyedWaiters() bool { return p.keys != nil && p.keys.waiting > 0 }

// nextByKey is the end of nextWaiter while calls wait that choose by their keys.
func (p *Pool) nextByKey(m *Member) *waiter {
	if w := p.chooseFor(m); w != nil {
		p.queue.Take(&w.entry)
		return w
	}
	if m.pins.Len() > 0 {
		return m.pins.Pop()
	}
	return p.nextMover(m)
}

// chooseFor returns the first queued call that doesn't pass m over; nil: there is none. A worker without a free slot gets
// only the very first call, and not for a load.
func (p *Pool) chooseFor(m *Member) *waiter {
	looks := 0
	for e := range p.queue.InTurn {
		w := e.Value
		looks++
		switch {
		case !w.ticket.choosesByKey(), p.isHit(w, m):
			return w
		case !m.available():
			return nil
		case looks == maxLooks: // So many calls wait for other workers that m is needed.
			return w
		case !p.passesOver(w):
			return p.hitBefore(w, m)
		}
	}
	return nil
}

// passesOver reports whether a queued call waits for a holder. It decides anew if that worker has evicted the key meanwhile.
func (p *Pool) passesOver(w *waiter) bool {
	c := w.ticket.keyed
	if c.awaits != nil && !p.isHit(w, c.awaits) {
		c.leaveHolder()
		c.hasWaited = false
	}
	return c.awaits != nil || p.awaitHolder(c, w.since)
}

func (p *Pool) isHit(w *waiter, m *Member) bool {
	return w.ticket.choosesByKey() && p.keys.find(m, w.ticket.keyed.key.ID) != nil
}

// hitBefore returns a later call of the same queue name and priority whose key m has, or else cold itself. Such calls would
// otherwise wait for cold's load, which may also evict their key. Together they delay cold by one load's time at most.
// No call overtakes cold while another worker is free, since nothing would offer cold to that worker again.
func (p *Pool) hitBefore(cold *waiter, m *Member) *waiter {
	c := cold.ticket.keyed
	if time.Since(cold.since) >= cold.ticket.Timeout()/2 || p.hasFreeWorkerBeside(m) {
		return cold
	}
	left := p.keys.loadTime(c.key.Resource) - c.overtaken
	e := cold.entry.Behind()
	for looks := 0; e != nil && looks < maxLooks && left > 0; looks++ {
		if run := max(p.keys.runTime(e.Value.ticket.tool), leastRun); run <= left && p.isHit(e.Value, m) {
			c.overtaken += run
			return e.Value
		}
		e = e.Behind()
	}
	return cold
}

func (p *Pool) hasFreeWorkerBeside(m *Member) bool {
	for _, first := range []*fairqueue.Link[*Member]{p.idle.Head, p.partly.Head, p.occupied.Head} {
		if first != nil && (first.Value != m || first.Next() != nil) {
			return true
		}
	}
	return false
}
