package pool

import (
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// windows is how many parts IdleAfter has. A pool shrinks one part late at most.
const windows = 4

// usage is how many calls run or are prefetched; the pool's mutex guards it.
type usage struct {
	now  int
	peak int // the most since the reconciler looked last
}

func (u *usage) enter() {
	u.now++
	u.peak = max(u.peak, u.now)
}

func (u *usage) leave() { u.now-- }

// loadHistory is what the reconciler remembers of a pool's load.
type loadHistory struct {
	settling bool         // seats had no worker yet when it last looked, so the load with them isn't known
	since    time.Time    // when the last of them had a worker
	peaks    [windows]int // the most slots in use during each of the last parts of IdleAfter
	newest   int
	noted    time.Time // when the newest part began
}

// autoscale lets a pool with a range grow and shrink with its load.
func (rec *reconciler) autoscale(now time.Time, next *alarm) {
	s := rec.pool.Config().Scale
	if s.Max == 0 {
		return
	}
	if !rec.hasSettled(now) {
		return // the reconciler is woken when a seat gets its worker
	}
	if n := rec.growth(s, now, next); n > 0 {
		rec.pool.resize(n, poolstatus.EventPoolGrown)
		rec.load.settling = true
		return
	}
	rec.shrink(s, now, next)
}

// hasSettled reports whether all seats have a worker in service. Until the workers of one
// decision are ready the next isn't made, so a pool whose workers can't start doesn't
// grow.
func (rec *reconciler) hasSettled(now time.Time) bool {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ready < p.want {
		rec.load.settling = true
		return false
	}
	if rec.load.settling {
		rec.load = loadHistory{since: now, noted: now}
		for i := range rec.load.peaks {
			rec.load.peaks[i] = p.readySlots
		}
	}
	return true
}

// growth is by how many workers the pool should grow now: as many as the waiting calls
// need, but at most to twice its size. The call that has waited longest must have waited
// for QueueDelay since the last workers came, unless the pool has no worker at all.
func (rec *reconciler) growth(s Scale, now time.Time, next *alarm) int {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	waiting, since := p.longestWait()
	if waiting == 0 {
		p.notifyWaiting = p.want < s.Max
		return 0
	}
	if p.want >= s.Max {
		return 0
	}
	if p.want == 0 {
		return 1
	}
	if p.hasKeyedWaiters() && p.idle.Head != nil { // The calls pass a worker over already.
		next.before(now.Add(max(s.QueueDelay, shortWait)))
		return 0
	}
	if since.Before(rec.load.since) {
		since = rec.load.since
	}
	if due := since.Add(s.QueueDelay); now.Before(due) {
		next.before(due)
		return 0
	}
	perWorker := max(p.readySlots/p.want, 1)
	return min((waiting+perWorker-1)/perWorker, p.want, s.Max-p.want)
}

// longestWait gives how many calls wait for any worker, also to move their sessions there, and since when the
// first one does; the pool's mutex is held.
func (p *Pool) longestWait() (waiting int, since time.Time) {
	if first := p.arrivals.Head; first != nil {
		since = first.Value.since
	}
	if first := p.movers.Head; first != nil && (since.IsZero() || first.Value.since.Before(since)) {
		since = first.Value.since
	}
	return p.arrivals.Len() + p.movers.Len(), since
}

// noteArrival lists a call that waits for any worker, and wakes the reconciler if it asked
// for that; the pool's mutex is held. A call that waits for one worker isn't listed, because more
// workers help it only once its session may move.
func (p *Pool) noteArrival(w *waiter) {
	if w.home != nil {
		return
	}
	w.since = time.Now()
	w.number = p.arrived.Add(1)
	w.order.Value = w
	p.arrivals.Push(&w.order)
	if p.notifyWaiting || p.readPaths.isResting || p.startErr != nil { // renewSandboxes asks whether a call waits.
		p.notifyWaiting = false
		p.wakeReconciler()
	}
}

// shrink retires the workers that the load of the last IdleAfter didn't need. It counts
// how many slots were in use at once, not how long each worker was idle, because calls that
// spread over all workers would keep each of them busy now and then.
//
// A worker that runs a call or is the home of a session stays. What a session holds in its
// worker's memory is worth more than the worker, until the session expires; a session
// without a TTL keeps its worker for good.
func (rec *reconciler) shrink(s Scale, now time.Time, next *alarm) {
	p := rec.pool
	if p.wanted() <= s.Min {
		return
	}
	part := max(s.IdleAfter/windows, time.Millisecond)
	if due := rec.load.noted.Add(part); now.Before(due) {
		next.before(due)
		return
	}
	next.before(now.Add(part))
	idle := rec.idle(max(rec.needed(now), s.Min))
	if len(idle) == 0 {
		return
	}
	p.resize(-len(idle), poolstatus.EventPoolShrunk)
	for _, unused := range idle {
		rec.retire(unused)
	}
	p.wakeReconciler() // so that it asks to be woken when a call waits
}

// needed begins a new part of IdleAfter, and gives how many workers the last parts had use
// for.
func (rec *reconciler) needed(now time.Time) int {
	p, t := rec.pool, &rec.load
	p.mu.Lock()
	defer p.mu.Unlock()
	t.newest = (t.newest + 1) % windows
	t.peaks[t.newest] = p.usage.peak
	t.noted = now
	p.usage.peak = p.usage.now
	most := 0
	for _, n := range t.peaks {
		most = max(most, n)
	}
	perWorker := max(p.readySlots/max(p.want, 1), 1)
	return (most + perWorker - 1) / perWorker
}

// idle picks the seats of idle workers to retire. It leaves at least keep seats.
func (rec *reconciler) idle(keep int) (idle []*seat) {
	list := rec.removalOrder()
	surplus := len(list) - keep
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range list {
		m := s.member
		unused := m != nil && m.state == poolstatus.WorkerReady && m.busy == 0 && m.sessions == 0
		if len(idle) < surplus && unused && !rec.isBeingReplaced(s) {
			idle = append(idle, s)
		}
	}
	return idle
}

// resize changes how many workers the pool wants.
func (p *Pool) resize(by int, kind poolstatus.EventKind) {
	p.mu.Lock()
	was := p.want
	p.want += by
	if was == 0 {
		p.startErr = nil // the error belongs to an earlier start
	}
	now := p.want
	changed := p.renewChanged()
	p.mu.Unlock()
	close(changed)
	p.event.emit(kind, "", "", fmt.Sprintf("from %d to %d workers", was, now))
	p.log.Info("pool resized", "from", was, "to", now)
}

// startingFromZero reports whether a pool that scales has no worker yet, but starts one or
// is about to. QueueTimeout doesn't end the wait of a call meanwhile, since StartTimeout
// bounds it. A seat that stays empty for a backoff or a taint isn't starting.
func (p *Pool) startingFromZero() bool {
	if p.Config().Scale.Max == 0 {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isClosed() || p.ready != 0 || p.startErr != nil {
		return false
	}
	return p.want == 0 || slices.ContainsFunc(p.members, func(m *Member) bool { return m.state == poolstatus.WorkerStarting })
}

// atFirst is the number of workers that a pool begins with. A pool with a minimum of zero
// begins with one, to learn its tools and whether its adapter can start.
func (p Config) atFirst() int {
	if p.Scale.Max == 0 {
		return p.Size
	}
	return max(p.Scale.Min, 1)
}

// fitted is n within the bounds of the pool's size.
func (p Config) fitted(n int) int {
	if p.Scale.Max == 0 {
		return p.Size
	}
	return min(max(n, p.Scale.Min), p.Scale.Max)
}
