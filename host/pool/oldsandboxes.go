package pool

import (
	"context"
	"slices"
	"time"
)

// sandboxRest lets a pool get ready, and spares it endless starts, while a path is replaced again and again.
const sandboxRest = 10 * time.Second

// sandboxesSessions reports whether a session keeps the sandbox that its first call gets. Such a call never
// claims a worker that has missed a replacement from before the call.
func (p *Pool) sandboxesSessions() bool {
	conf := p.Config()
	return conf.Settings.PerSession && conf.Settings.Sandbox != ""
}

func (m *Member) hasOldSandbox() bool {
	return m.pathsVersion.Load() != m.pool.readPaths.version.Load()
}

// isSharedWithOldSandbox reports whether m serves any caller with old paths. The pool's mutex is held.
func (m *Member) isSharedWithOldSandbox() bool {
	return m.state == WorkerReady && !m.exclusive && !m.retiring && m.hasOldSandbox()
}

// waitsWithOldSandbox reports whether m is unclaimed, and too old for calls that come now. The pool's mutex is held.
func (m *Member) waitsWithOldSandbox() bool {
	return m.state == WorkerReady && m.exclusive && m.claim == nil && !m.withheld && m.hasOldSandbox()
}

// waitsWithOldSandbox reports that of the seat's worker. The pool's mutex is held.
func (s *seat) waitsWithOldSandbox() bool { return s.member != nil && s.member.waitsWithOldSandbox() }

// popEarlier takes out a call that came before m's start; nil: there is none. Without this, no call
// would get a worker while a path is replaced more often than a worker starts. It goes by arrival, not by priority
// or share. The pool's mutex is held.
func (p *Pool) popEarlier(m *Member) *waiter {
	oldest := p.arrivals.Head
	if oldest == nil || oldest.Value.number > m.arrivedBefore.Load() {
		return nil
	}
	oldest.Value.entry.Leave()
	return oldest.Value
}

// renewSandboxes has the readable paths followed, and retires the seats that a change of them has outdated.
// recycle replaces the pool's own shared workers instead, since those must serve until their successors do.
func (rec *reconciler) renewSandboxes(ctx context.Context, now time.Time, next *alarm) {
	if rec.pool.Config().Settings.Sandbox == "" {
		return
	}
	if !rec.followsReadPaths {
		rec.followsReadPaths = true
		rec.group.Go(func() error { rec.pool.followReadPaths(ctx); return nil })
	}
	for _, s := range slices.Concat(rec.seatsToRenew(now, next), rec.seatsToRetry(), rec.oldAdopted()) {
		if !rec.isBeingReplaced(s) {
			rec.retireSeat(s, drainBound)
		}
	}
}

// seatsToRenew lists the seats with old sandboxes, if a call waits or all seats have had their workers for sandboxRest.
func (rec *reconciler) seatsToRenew(now time.Time, next *alarm) []*seat {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	old := slices.DeleteFunc(slices.Clone(rec.seats), func(s *seat) bool { return !s.waitsWithOldSandbox() })
	if len(old) == 0 || p.arrivals.Head != nil {
		return old
	}
	for _, s := range rec.seats {
		if s.member == nil || s.member.state != WorkerReady {
			return nil
		}
		if rested := s.member.age.since.Add(sandboxRest); now.Before(rested) {
			next.before(rested)
			return nil
		}
	}
	return old
}

// seatsToRetry lists the seats that needn't wait out their backoff, since the paths have changed after their failed start.
// A replacement counts only while a call waits, or it would keep a broken adapter starting.
func (rec *reconciler) seatsToRetry() []*seat {
	p := rec.pool
	last := p.readPaths.last.Load()
	if last == nil || last.missing != nil {
		return nil
	}
	return p.seatsWhere(rec.seats, func(m *Member) bool {
		failedToStart := m.state == WorkerDead && m.age.since.IsZero()
		return failedToStart && (m.launched.Before(last.backSince) || (m.hasOldSandbox() && p.arrivals.Head != nil))
	})
}

// oldAdopted lists the seats of adopted workers that sessions share, and that have old sandboxes.
func (rec *reconciler) oldAdopted() []*seat {
	return rec.pool.seatsWhere(rec.adopted, (*Member).isSharedWithOldSandbox)
}

// seatsWhere filters seats by their workers, under the pool's mutex.
func (p *Pool) seatsWhere(seats []*seat, holds func(*Member) bool) []*seat {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(seats), func(s *seat) bool { return s.member == nil || !holds(s.member) })
}
