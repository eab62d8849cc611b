package pool

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// adoptedWait is how long an adopted worker without a session is kept.
const adoptedWait = 10 * time.Second

// SeatAdopted seats a worker that a neighbour has left. stopped is closed when the
// reconcilers have ended.
func (p *Pool) SeatAdopted(ctx context.Context, stopped <-chan struct{}, id driver.WorkerID) error {
	return p.do(ctx, stopped, func(ctx context.Context, rec *reconciler) { rec.seatAdopted(ctx, id) })
}

// EndStarting ends a worker that hasn't become ready, and returns once it's gone. Any
// other worker goes on. stopped is closed when the reconcilers have ended, which ends the
// worker too.
func (p *Pool) EndStarting(stopped <-chan struct{}, m *Member) {
	_ = p.do(context.Background(), stopped, func(_ context.Context, rec *reconciler) { rec.endStarting(m) })
	p.AwaitStart(context.Background(), m)
}

// AwaitStart waits until a worker isn't starting any more, and reports whether it's ready.
func (p *Pool) AwaitStart(ctx context.Context, m *Member) bool {
	for {
		p.mu.Lock()
		state, changed := m.state, p.changed
		p.mu.Unlock()
		if state != poolstatus.WorkerStarting {
			return state == poolstatus.WorkerReady
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// Reattached finds a worker that another host started; nil: there is none of that id.
func (p *Pool) Reattached(id driver.WorkerID) *Member {
	if m := p.Member(id); m != nil && m.reattached {
		return m
	}
	return nil
}

// StartingReattached lists the workers of another host that aren't ready yet.
func (p *Pool) StartingReattached() (all []*Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.reattached && m.state == poolstatus.WorkerStarting {
			all = append(all, m)
		}
	}
	return all
}

// seatAdopted seats a neighbour's worker beside the workers that the pool wants, for as long
// as a session has its home there. The worker takes any call meanwhile. Nothing recycles it, and no
// other worker follows it.
func (rec *reconciler) seatAdopted(ctx context.Context, id driver.WorkerID) {
	m := newMember(rec.pool, rec.next, id)
	m.reattached = true
	m.adopted = true
	m.claimInherited()
	rec.pool.sit(m)
	rec.beginAdopted(ctx, m)
}

func (rec *reconciler) beginAdopted(ctx context.Context, m *Member) {
	s := &seat{reattached: m, member: m, adopted: true, since: time.Now()}
	rec.adopted = append(rec.adopted, s)
	rec.begin(ctx, s)
}

// retireUnusedAdopted ends the adopted workers that are no session's home any more.
func (rec *reconciler) retireUnusedAdopted(now time.Time, next *alarm) {
	for _, s := range slices.Clone(rec.adopted) {
		if rec.isUnused(s, now, next) {
			rec.retireSeat(s, drainBound)
		}
	}
}

// isUnused reports whether an adopted worker is gone, or has been without a session for
// long enough, or is a surplus worker whose time is over.
func (rec *reconciler) isUnused(s *seat, now time.Time, next *alarm) bool {
	lacksLease := rec.pool.env.LeaseLost()
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	leaves := s.since.Add(adoptedWait)
	if m := s.member; m.retiring && m.state == poolstatus.WorkerReady {
		leaves = m.age.since.Add(retiringWait)
	}
	switch {
	case s.vacant:
		return true
	case s.member.surplusStay != 0 && !s.isAside:
		return s.member.isSurplusDue(now, lacksLease, next)
	case s.member.sessions > 0, s.isAside: // renewSandboxes ends the latter.
		return false
	case now.Before(leaves):
		next.before(leaves)
		return false
	}
	return true
}

// endStarting ends a worker that is starting. If its seat was the pool's own, the pool
// opens another seat.
func (rec *reconciler) endStarting(m *Member) {
	for _, s := range slices.Concat(rec.seats, rec.adopted, rec.claimed) {
		if rec.workerIn(s) == m && rec.pool.starting(m) {
			rec.endSeat(s, 0)
			return
		}
	}
}

func (p *Pool) starting(m *Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.state == poolstatus.WorkerStarting
}

// retireAdopted ends all adopted workers: they run an outdated adapter. Seats that are set aside get no new call, and wait for a worker that starts.
func (rec *reconciler) retireAdopted() {
	for _, s := range slices.Clone(rec.adopted) {
		if !s.isAside {
			rec.retireSeat(s, drainBound)
		}
	}
}
