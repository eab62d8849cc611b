package pool

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

func (m *Member) hasOldSandbox() bool {
	return m.pathsVersion.Load() != m.pool.readPaths.version.Load()
}

// noteSandbox is for a worker that comes into service. The pool's mutex is held.
func (p *Pool) noteSandbox(m *Member) {
	m.isOld = m.hasOldSandbox()
	if m.retiring || m.claim != nil {
		return
	}
	paths := &p.readPaths
	paths.forgiven = 0
	if m.isOld && paths.newest != nil && !paths.newest.hasOldSandbox() { // A later start has overtaken m's.
		return
	}
	if paths.isRenewing && !m.isOld {
		paths.renewed = time.Now()
	}
	paths.newest, paths.isRenewing = m, m.isOld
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
	isStarting := func(m *Member) bool { return m.state == poolstatus.WorkerStarting || m.hasFailedToStart() }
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
	return m.isOld && m.state == poolstatus.WorkerReady && m.claim == nil && !m.withheld && !m.retiring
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
