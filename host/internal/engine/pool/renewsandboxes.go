package pool

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// sandboxRest lets a pool get ready, and spares it endless starts, while a path is replaced again and again.
const sandboxRest = 10 * time.Second

// rejoinTime is how long the sessions of an inherited worker may take to name it as their home, while a call waits for its end.
const rejoinTime = 3 * time.Second

// renewSandboxes has the readable paths followed, and retires the seats that a change of them has outdated.
func (rec *reconciler) renewSandboxes(ctx context.Context, now time.Time, next *alarm) {
	p := rec.pool
	if p.Config().Settings.Sandbox == "" && !rec.followsReadPaths {
		return
	}
	if !rec.followsReadPaths {
		rec.followsReadPaths = true
		rec.group.Go(func() error { p.followReadPaths(ctx); return nil })
	}
	ending, aside := rec.seatsToRenew(now, next)
	for _, s := range slices.Concat(ending, rec.seatsToRetry()) {
		if !rec.isBeingReplaced(s) {
			rec.retireSeat(s, drainBound)
		}
	}
	rec.seats = slices.DeleteFunc(rec.seats, func(s *seat) bool { return s.isAside })
	rec.adopted = append(rec.adopted, aside...)
	lacksLease := p.env.LeaseLost()
	mayEnd := func(m *Member) bool {
		isDue := m.isGivenUp || m.waitsWithOldSandbox()
		return isDue && (m.sessions == 0 || m.hasNextHome(now)) && m.knowsSessions(now, lacksLease, next)
	}
	for _, s := range p.seatsWhere(slices.Concat(rec.adopted, rec.claimed), mayEnd) {
		rec.endSeat(s, drainBound)
	}
}

// hasNextHome reports whether a newer worker has started for m's sessions. What they have saved would otherwise wait
// in the host's memory, for a worker that may never come. The pool's mutex is held.
func (m *Member) hasNextHome(now time.Time) bool {
	if m.leavesSince.IsZero() {
		m.leavesSince = now
	}
	newest := m.pool.readPaths.newest
	if newest == nil || newest.pathsVersion.Load() == m.pathsVersion.Load() {
		return m.pool.want == 0
	}
	return m.pool.want == 0 || !newest.hasOldSandbox() || !newest.launched.Before(m.leavesSince)
}

// knowsSessions is false while further sessions may turn out to live on an inherited worker. Their memory would be
// lost with it. The pool's mutex is held.
func (m *Member) knowsSessions(now time.Time, lacksLease bool, next *alarm) bool {
	if !m.reattached || m.claim != nil {
		return true
	}
	known := m.age.since.Add(adoptedWait)
	if m.isGivenUp {
		known = m.age.since.Add(rejoinTime)
	}
	if lacksLease {
		known = now.Add(time.Second)
	}
	if now.Before(known) {
		next.before(known)
	}
	return !now.Before(known)
}

// seatsToRenew lists the seats with old sandboxes whose time has come: those that end, and those that it marks to stay for their sessions.
// A worker that runs calls has to wait while the pool has as many leaving workers as it wants ready ones, so that long calls and
// frequent replacements don't pile up processes.
func (rec *reconciler) seatsToRenew(now time.Time, next *alarm) (ending, aside []*seat) {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	hasOld := slices.ContainsFunc(rec.seats, (*seat).waitsWithOldSandbox)
	p.readPaths.isResting = hasOld && !rec.isTimeToRenew(now, next)
	if !hasOld || p.readPaths.isResting {
		return nil, nil
	}
	room := rec.roomForLeaving()
	for _, s := range rec.seats {
		switch m := s.member; {
		case !s.waitsWithOldSandbox(), rec.isBeingReplaced(s), m.busy > 0 && (room <= 0 || p.hasEarlierCall(m)):
		case m.reattached || m.sessions > 0:
			room -= min(m.busy, 1)
			s.isAside = true
			aside = append(aside, s)
		default:
			room -= min(m.busy, 1)
			ending = append(ending, s)
		}
	}
	return ending, aside
}

// roomForLeaving is how many more shared workers may linger beside the pool's own. The pool's mutex is held.
func (rec *reconciler) roomForLeaving() int {
	room := max(rec.pool.want, 1)
	for _, m := range rec.pool.members {
		if m.state == poolstatus.WorkerDraining && m.claim == nil {
			room--
		}
	}
	for _, s := range rec.adopted {
		if s.isAside && s.member.busy > 0 {
			room--
		}
	}
	return room
}

// isTimeToRenew reports whether a call waits, or all seats have had their workers for sandboxRest. The pool's mutex is held.
func (rec *reconciler) isTimeToRenew(now time.Time, next *alarm) bool {
	awaitsNextHome := func(m *Member) bool { return m.isGivenUp && m.state == poolstatus.WorkerReady }
	if rec.pool.arrivals.Head != nil || slices.ContainsFunc(rec.pool.members, awaitsNextHome) {
		return true
	}
	for _, s := range rec.seats {
		if s.member == nil || s.member.state != poolstatus.WorkerReady {
			return false
		}
		if rested := s.member.age.since.Add(sandboxRest); now.Before(rested) {
			next.before(rested)
			return false
		}
	}
	return true
}

// seatsToRetry lists the seats that needn't wait out their backoff, since the paths have changed after their failed start.
// Once the adapter is taken for broken, a replacement counts only while a call waits, or it would keep the pool starting.
func (rec *reconciler) seatsToRetry() []*seat {
	p := rec.pool
	last := p.readPaths.last.Load()
	if last == nil || last.Missing != nil {
		return nil
	}
	return p.seatsWhere(rec.seats, func(m *Member) bool {
		isWanted := p.arrivals.Head != nil || p.startErr == nil
		return m.hasFailedToStart() && (m.launched.Before(last.backSince) || (m.hasOldSandbox() && isWanted))
	})
}

func (m *Member) hasFailedToStart() bool {
	return m.state == poolstatus.WorkerDead && m.age.since.IsZero()
}

// seatsWhere filters seats by their workers, under the pool's mutex.
func (p *Pool) seatsWhere(seats []*seat, holds func(*Member) bool) []*seat {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(seats), func(s *seat) bool { return s.member == nil || !holds(s.member) })
}
