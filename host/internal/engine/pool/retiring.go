package pool

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// retiringWait is how long a retiring worker stays once it's ready, for callers that ask for the results
// that it has kept.
const retiringWait = 2 * time.Second

// SeatRetiring seats a worker of an earlier host only to finish its calls, beside the workers that the
// pool wants. It gets no call and no session, since it may remember sessions that have gone on elsewhere.
// SeatRetiring is called before Run, and after every SeatReattached.
func (p *Pool) SeatRetiring(id driver.WorkerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := newMember(p, len(p.members), id)
	m.reattached, m.adopted, m.retiring, m.frozen = true, true, true, true
	p.members = append(p.members, m)
}

// SeatSurplus seats a home of an earlier host beside the workers that the pool wants. It's retired in order soon
// after it's ready. sessionsComeLater says that the host has yet to own its sessions, as in a cluster.
// SeatSurplus is called before Run, and after every SeatReattached.
func (p *Pool) SeatSurplus(id driver.WorkerID, sessionsComeLater bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := newMember(p, len(p.members), id)
	m.reattached, m.adopted, m.surplusStay = true, true, retiringWait
	if sessionsComeLater {
		m.surplusStay = adoptedWait
	}
	p.members = append(p.members, m)
}

// isSurplusDue reports whether a worker of SeatSurplus is to be retired now. The pool's mutex is held.
func (m *Member) isSurplusDue(now time.Time, lacksLease bool, next *alarm) bool {
	if m.state != poolstatus.WorkerReady {
		return false
	}
	if lacksLease { // Neither are its sessions known, nor could their hooks run.
		m.age.since = now
	}
	leaves := m.age.since.Add(m.surplusStay)
	if now.Before(leaves) {
		next.before(leaves)
		return false
	}
	return true
}
