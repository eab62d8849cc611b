package pool

import (
	"context"
	"slices"
	"time"
)

// sandboxRest lets a pool get ready, and spares it endless starts, while a path is replaced again and again.
const sandboxRest = 10 * time.Second

func (m *Member) hasOldSandbox() bool {
	return m.pathsVersion.Load() != m.pool.readPaths.version.Load()
}

// noteSandbox is for a worker that comes into service. The pool's mutex is held.
func (p *Pool) noteSandbox(m *Member) {
	m.isOld = m.hasOldSandbox()
	switch {
	case m.retiring || m.claim != nil:
	case m.isOld:
		p.readPaths.isRenewing = true
	case p.readPaths.isRenewing:
		p.readPaths.isRenewing, p.readPaths.renewed = false, time.Now()
	}
}

// outdateSandboxes keeps later calls from the present workers.
func (p *Pool) outdateSandboxes(version uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readPaths.version.Store(version)
	p.readPaths.isRenewing = true
	for _, m := range p.members {
		if m.worker != nil {
			m.isOld = true
			p.unlist(m)
		}
	}
	p.wakeReconciler()
}

// sinceRenewal is for how long the pool has had a worker in place of old sandboxes; zero: it's starting one.
func (p *Pool) sinceRenewal() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	isStarting := func(m *Member) bool { return m.state == WorkerStarting }
	if p.readPaths.isRenewing && !p.isClosed() && p.startErr == nil && slices.ContainsFunc(p.members, isStarting) {
		return 0
	}
	return time.Since(p.readPaths.renewed)
}

// giveUpForSandbox has a session's home ended without a rest. It returns true if the worker is that session's own, has
// served it, and wasn't given up before. The pool's mutex is held.
func (m *Member) giveUpForSandbox() (isNews bool) {
	if m.isGivenUp {
		return false
	}
	m.isGivenUp = true
	m.pool.wakeReconciler()
	return m.claim != nil && m.claim.hasServed
}

// waitsWithOldSandbox reports whether m is unclaimed, and too old for calls that come now. The pool's mutex is held.
func (m *Member) waitsWithOldSandbox() bool {
	return m.isOld && m.state == WorkerReady && m.claim == nil && !m.withheld && !m.retiring
}

// waitsWithOldSandbox reports that of the seat's worker. The pool's mutex is held.
func (s *seat) waitsWithOldSandbox() bool { return s.member != nil && s.member.waitsWithOldSandbox() }

// nextForOldSandbox is nextWaiter for a worker that waits with an old sandbox. It serves what waits for it alone, and the
// calls that came before its start. Without these, no call would get a worker while a path is replaced more often than a
// worker starts. They go by arrival, not by priority or share. The pool's mutex is held.
func (p *Pool) nextForOldSandbox(m *Member) *waiter {
	if w := m.popPinned(); w != nil {
		return w
	}
	if !m.available() || !p.hasEarlierCall(m) {
		p.wakeReconciler()
		return nil
	}
	oldest := p.arrivals.Head.Value
	oldest.entry.Leave()
	return oldest
}

// hasEarlierCall reports whether a call waits that came before m's start. The pool's mutex is held.
func (p *Pool) hasEarlierCall(m *Member) bool {
	return p.arrivals.Head != nil && p.arrivals.Head.Value.number <= m.arrivedBefore.Load()
}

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
	oldAdopted := p.seatsWhere(rec.adopted, (*Member).waitsWithOldSandbox)
	for _, s := range slices.Concat(rec.seatsToRenew(now, next), rec.seatsToRetry(), oldAdopted) {
		if !rec.isBeingReplaced(s) {
			rec.retireSeat(s, drainBound)
		}
	}
	for _, s := range p.seatsWhere(rec.claimed, func(m *Member) bool { return m.isGivenUp }) {
		rec.endSeat(s, drainBound)
	}
}

// seatsToRenew lists the seats with old sandboxes whose time has come. A worker that runs calls has to wait while the pool
// has as many draining workers as it wants ready ones, so that long calls and frequent replacements don't pile up processes.
func (rec *reconciler) seatsToRenew(now time.Time, next *alarm) (due []*seat) {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	hasOld := slices.ContainsFunc(rec.seats, (*seat).waitsWithOldSandbox)
	p.readPaths.isResting = hasOld && !rec.isTimeToRenew(now, next)
	if !hasOld || p.readPaths.isResting {
		return nil
	}
	room := max(p.want, 1)
	for _, m := range p.members {
		if m.state == WorkerDraining && m.claim == nil {
			room--
		}
	}
	for _, s := range rec.seats {
		switch {
		case !s.waitsWithOldSandbox():
		case s.member.busy == 0:
			due = append(due, s)
		case room > 0 && !p.hasEarlierCall(s.member):
			room--
			due = append(due, s)
		}
	}
	return due
}

// isTimeToRenew reports whether a call waits, or all seats have had their workers for sandboxRest. The pool's mutex is held.
func (rec *reconciler) isTimeToRenew(now time.Time, next *alarm) bool {
	isGivenUp := func(s *seat) bool { return s.member != nil && s.member.isGivenUp }
	if rec.pool.arrivals.Head != nil || slices.ContainsFunc(rec.seats, isGivenUp) {
		return true
	}
	for _, s := range rec.seats {
		if s.member == nil || s.member.state != WorkerReady {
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
// A replacement counts only while a call waits, or it would keep a broken adapter starting.
func (rec *reconciler) seatsToRetry() []*seat {
	p := rec.pool
	last := p.readPaths.last.Load()
	if last == nil || last.Missing != nil {
		return nil
	}
	return p.seatsWhere(rec.seats, func(m *Member) bool {
		failedToStart := m.state == WorkerDead && m.age.since.IsZero()
		return failedToStart && (m.launched.Before(last.backSince) || (m.hasOldSandbox() && p.arrivals.Head != nil))
	})
}

// seatsWhere filters seats by their workers, under the pool's mutex.
func (p *Pool) seatsWhere(seats []*seat, holds func(*Member) bool) []*seat {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(seats), func(s *seat) bool { return s.member == nil || !holds(s.member) })
}
