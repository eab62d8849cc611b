package pool

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

const (
	// memoryEvery is how often the memory of workers is read: a leak of 1 GB/s is seen
	// before it's far above the limit.
	memoryEvery = 250 * time.Millisecond
	// memoryRest is how long no memory is read after a reading, in multiples of what that
	// took: reading takes at most 1 % of a CPU, however many workers there are.
	memoryRest  = 100
	pinnedEvery = 5 * time.Second // how often a worker is checked that is due, but is kept by strict sessions
)

// age is when a worker is due for recycling; the pool's mutex guards it.
type age struct {
	since          time.Time // when it was ready
	ends           time.Time // zero: never
	limit          time.Time // when not even a strict session keeps it
	callsExceeded  bool      // it has run MaxCalls calls
	memoryExceeded bool      // it has more than MaxMemory
}

// recycleState is what the reconciler remembers about recycling.
type recycleState struct {
	backoff   backoff
	resume    time.Time // after a replacement that couldn't start
	memoryDue time.Time // when the memory of the workers is read next
}

// setAge sets when a worker in service is due; the pool's mutex is held.
func (m *Member) setAge(r Recycle) {
	a := &m.age
	a.ends, a.limit = time.Time{}, time.Time{}
	a.memoryExceeded = false
	if r.MaxAge > 0 {
		early := r.Jitter * rand.Float64() * float64(r.MaxAge) //nolint:gosec // spreads load, protects nothing
		a.ends = a.since.Add(r.MaxAge - time.Duration(early))
		a.limit = a.since.Add(2 * r.MaxAge)
	}
	m.maxCalls = uint64(max(r.MaxCalls, 0))
	a.callsExceeded = m.maxCalls > 0 && m.runs.Started() >= m.maxCalls
	if a.callsExceeded {
		m.maxCalls = 0 // the reconciler sees callsExceeded, and needn't be woken again
	}
}

// recycle begins to replace the workers that are due.
func (rec *reconciler) recycle(ctx context.Context, now time.Time, next *alarm) {
	r := rec.pool.Config().Recycle
	if r.MaxAge <= 0 && r.MaxCalls <= 0 && r.MaxMemory <= 0 {
		return
	}
	rec.readMemory(r, now, next)
	if now.Before(rec.recycling.resume) {
		next.before(rec.recycling.resume)
		return
	}
	room := rec.replacementRoom()
	staying, _ := rec.pool.Staying()
	for _, w := range rec.dueForRecycle(r, now, next) {
		if room <= 0 {
			return // the next worker's turn comes when a replacement has ended
		}
		if len(staying) > 0 && w.why != poolstatus.RecycleMemory { // Otherwise workers that stay would pile up.
			next.before(now.Add(pinnedEvery))
			continue
		}
		room--
		rec.recycleWorker(ctx, w)
	}
}

// dueWorker is a worker that is due for recycling.
type dueWorker struct {
	seat  *seat
	id    driver.WorkerID
	why   poolstatus.RecycleCause
	grace time.Duration // how long its calls may go on once another worker is ready
}

// dueForRecycle lists the ready workers that are due and aren't being replaced.
func (rec *reconciler) dueForRecycle(r Recycle, now time.Time, next *alarm) (list []dueWorker) {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range rec.seats {
		m := s.member
		if m == nil || m.state != poolstatus.WorkerReady || rec.isBeingReplaced(s) {
			continue
		}
		if why, grace := m.recycleCause(r, now, next); why != "" {
			list = append(list, dueWorker{s, m.id, why, grace})
		}
	}
	return list
}

// recycleCause says why a worker is due; empty: it isn't. The home of a strict session that
// would be lost stays until the session has ended, or twice MaxAge is reached.
//
// No session keeps a worker that is above MaxMemory. If the machine runs out of memory, all sessions are lost.
func (m *Member) recycleCause(r Recycle, now time.Time, next *alarm) (why poolstatus.RecycleCause, grace time.Duration) {
	old := !m.age.ends.IsZero() && !now.Before(m.age.ends)
	spared := m.pinned() > 0 && (m.age.limit.IsZero() || now.Before(m.age.limit))
	switch {
	case m.age.memoryExceeded:
		return poolstatus.RecycleMemory, r.MemoryGrace
	case (old || m.age.callsExceeded) && spared:
		next.before(now.Add(pinnedEvery))
		return "", 0
	case old:
		return poolstatus.RecycleAge, drainBound
	case m.age.callsExceeded:
		return poolstatus.RecycleCalls, drainBound
	case !m.age.ends.IsZero():
		next.before(m.age.ends)
	}
	return "", 0
}

func (rec *reconciler) recycleWorker(ctx context.Context, w dueWorker) {
	p := rec.pool
	rec.replace(ctx, &replacement{
		old: w.seat, grace: w.grace, mayStay: w.why != poolstatus.RecycleMemory,
		onTakeover: func() {
			rec.recycling.backoff = backoff{}
			p.recycled.Add(w.why)
			p.event.emit(poolstatus.EventWorkerRecycled, w.id, "", string(w.why))
			p.log.Debug("worker recycled", "worker", w.id, "because", w.why)
		},
		onEnd: func(err error) {
			if err == nil {
				return
			}
			rec.recycling.backoff.FailedToStart()
			rec.recycling.resume = time.Now().Add(rec.recycling.backoff.Delay())
			p.log.Warn("worker can't be recycled", "worker", w.id, "error", err)
		},
	})
}

// readMemory reads the memory of the pool's workers when that is due.
func (rec *reconciler) readMemory(r Recycle, now time.Time, next *alarm) {
	if r.MaxMemory <= 0 {
		return
	}
	if now.Before(rec.recycling.memoryDue) {
		next.before(rec.recycling.memoryDue)
		return
	}
	began := time.Now()
	defer func() {
		rec.recycling.memoryDue = now.Add(max(memoryEvery, memoryRest*time.Since(began)))
		next.before(rec.recycling.memoryDue)
	}()
	for m, w := range rec.pool.weighers() {
		heavy := w.RSS() > uint64(r.MaxMemory)
		rec.pool.mu.Lock()
		m.age.memoryExceeded = heavy
		rec.pool.mu.Unlock()
	}
}

func (p *Pool) weighers() map[*Member]driver.Supervised {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[*Member]driver.Supervised{}
	for _, m := range p.members {
		if w := m.started(); w != nil && m.state == poolstatus.WorkerReady {
			all[m] = w
		}
	}
	return all
}
