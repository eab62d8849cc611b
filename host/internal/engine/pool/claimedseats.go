package pool

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// maxStartsForWaiters bounds the workers that are started at once for calls that wait for one of their own.
const maxStartsForWaiters = 32

// takeClaimed moves the seats whose workers are claimed out of those that the pool wants, so that others are
// opened. No reload and no recycling finds them then, and no other worker follows in them.
func (rec *reconciler) takeClaimed() {
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	take := func(s *seat) bool {
		s.isClaimed = s.member != nil && s.member.claim != nil
		if s.isClaimed {
			rec.claimed = append(rec.claimed, s)
		}
		return s.isClaimed
	}
	rec.seats = slices.DeleteFunc(rec.seats, take)
	rec.adopted = slices.DeleteFunc(rec.adopted, take)
}

// wantedSeats is how many seats the pool should have beside the claimed ones.
func (p *Pool) wantedSeats() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Config().Settings.PerSession || p.startErr != nil {
		return p.want
	}
	return max(p.want, min(p.queue.Len(), maxStartsForWaiters))
}

// awaitsStops reports whether claimed workers that are slow to stop leave no room for a further one. They count
// against no quota, so without this wait one caller could have any number of processes.
func (p *Pool) awaitsStops() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	claimed, ending := 0, 0
	for _, m := range p.members {
		if m.claim == nil || m.state == poolstatus.WorkerDead {
			continue
		}
		claimed++
		if m.gone() {
			ending++
		}
	}
	return ending >= sessionStopsAtOnce && claimed-sessionStopsAtOnce >= p.Config().SessionWorkers.Max
}

// endClaimed ends the claimed workers that are unused, unloaded, above MaxMemory, or of another configuration.
func (rec *reconciler) endClaimed(now time.Time, next *alarm) {
	if len(rec.claimed) == 0 {
		return
	}
	p := rec.pool
	for _, s := range rec.unusedClaimed(now, next) {
		rec.endSeat(s, drainBound)
	}
	rec.endUnloaded()
	for _, s := range rec.heavyClaimed() {
		rec.endSeat(s, p.Config().Recycle.MemoryGrace)
		p.recycled.Add(poolstatus.RecycleMemory)
		p.event.emit(poolstatus.EventWorkerRecycled, s.member.id, "", string(poolstatus.RecycleMemory))
	}
	if rec.reload != nil || p.reconfiguring.Load() { // The new configuration may still be undone.
		return
	}
	for _, s := range slices.Clone(rec.claimed) {
		if !p.isOutdated(s.member) {
			continue
		}
		if s.member.conf.Load().Settings.Sandbox == p.Config().Settings.Sandbox { // Otherwise it may isolate less than the pool promises.
			p.allowStay(s)
		}
		rec.endSeat(s, drainBound)
	}
}

func (rec *reconciler) unusedClaimed(now time.Time, next *alarm) (unused []*seat) {
	lacksLease := rec.pool.env.LeaseLost()
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	for _, s := range rec.claimed {
		m := s.member
		switch {
		case s.vacant:
			unused = append(unused, s)
		case m.isInUse():
		case m.reattached && lacksLease: // The node doesn't know its sessions yet.
			m.claim.keptUntil = now.Add(adoptedWait)
			next.before(now.Add(time.Second))
		case now.Before(m.claim.keptUntil):
			next.before(m.claim.keptUntil)
		default:
			unused = append(unused, s)
		}
	}
	return unused
}

func (rec *reconciler) heavyClaimed() []*seat {
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(rec.claimed), func(s *seat) bool { return !s.member.age.memoryExceeded })
}

// isOutdated reports whether the pool's command or settings have changed since a worker's start.
func (p *Pool) isOutdated(m *Member) bool {
	was, conf := m.conf.Load(), p.Config()
	if was == nil || was == conf {
		return false
	}
	if outdates(was, conf) {
		return true
	}
	m.conf.Store(conf) // This spares the next comparison.
	return false
}

// withhold keeps calls from claiming the worker of a seat that is about to be retired. It returns false, and
// changes nothing, if one has done so.
func (p *Pool) withhold(s *seat) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := s.member
	if m != nil && m.claim != nil {
		return false
	}
	s.isWithheld = true
	if m != nil && m.exclusive {
		m.withheld = true
		p.unlist(m)
	}
	return true
}

// replaceClaimed ends a claimed worker in order, for an operator. Its session gets another with its next call.
// It reports whether m was in such a seat.
func (rec *reconciler) replaceClaimed(m *Member, over chan<- error) bool {
	rec.takeClaimed()
	i := slices.IndexFunc(rec.claimed, func(s *seat) bool { return s.member == m })
	if i < 0 {
		return false
	}
	s := rec.claimed[i]
	rec.pool.allowStay(s)
	rec.endSeat(s, drainBound)
	rec.replacements = append(rec.replacements, &replacement{old: s, fresh: s, tookOver: true, onEnd: func(err error) { over <- err }})
	return true
}
