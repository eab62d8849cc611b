package lifetime

import (
	"slices"
	"time"
)

// upgrade is the plan to leave the workers to the next host. A value never changes.
type upgrade struct {
	overdueAt   time.Time
	isCalledOff bool
	isDetach    bool
}

// Leave plans that the workers outlive the host. Running calls are overdue after wait.
func (l *Lifetime) Leave(wait time.Duration) {
	l.upgrade.Store(&upgrade{overdueAt: time.Now().Add(wait)})
}

// Detach is Leave for a host that has no successor yet.
func (l *Lifetime) Detach(wait time.Duration) {
	l.upgrade.Store(&upgrade{overdueAt: time.Now().Add(wait), isDetach: true})
}

// IsDetaching reports whether the plan is that of Detach.
func (l *Lifetime) IsDetaching() bool {
	u := l.upgrade.Load()
	return u != nil && u.isDetach
}

// CutCallsWithoutID closes StoppingWithoutID.
func (l *Lifetime) CutCallsWithoutID() { l.cutting.Do(func() { close(l.cut) }) }

// StoppingWithoutID is Stopping for the calls that don't go on after a Detach, which closes it earlier.
func (l *Lifetime) StoppingWithoutID() <-chan struct{} { return l.cut }

// Stay calls Leave off.
func (l *Lifetime) Stay() {
	if u := l.upgrade.Load(); u != nil {
		l.upgrade.Store(&upgrade{overdueAt: u.overdueAt, isCalledOff: true})
	}
}

// IsLeaving reports whether the workers are to outlive the host.
func (l *Lifetime) IsLeaving() bool {
	u := l.upgrade.Load()
	return u != nil && !u.isCalledOff
}

// WasLeaving is IsLeaving, but stays true after Stay. Pools may have closed for the upgrade by then.
func (l *Lifetime) WasLeaving() bool { return l.upgrade.Load() != nil }

// UntilOverdue is what is left of the wait of Leave.
func (l *Lifetime) UntilOverdue() time.Duration {
	u := l.upgrade.Load()
	if u == nil {
		return 0
	}
	return max(time.Until(u.overdueAt), 0)
}

// SetOutdated names the pools whose workers the next host replaces.
func (l *Lifetime) SetOutdated(pools []string) { l.outdated.Store(&pools) }

// IsOutdated reports whether SetOutdated has named a pool.
func (l *Lifetime) IsOutdated(pool string) bool {
	outdated := l.outdated.Load()
	return outdated != nil && slices.Contains(*outdated, pool)
}

// NoteCallsLeft closes CallsLeft. It's called once.
func (l *Lifetime) NoteCallsLeft() { close(l.callsLeft) }

// CallsLeft is closed when the running calls have been left to the next host.
func (l *Lifetime) CallsLeft() <-chan struct{} { return l.callsLeft }
