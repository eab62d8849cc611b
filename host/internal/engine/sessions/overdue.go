package sessions

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/overdue"
)

// The shortest and the longest pause before the next check of an overdue session that couldn't be ended.
const (
	recheckLeast = time.Second
	recheckMost  = time.Minute
)

// overdueSessions tracks the entries whose time to live has passed, but which are still in the table. They don't count
// against the table's limit. Each entry has its own timer to detect that it's overdue, so nothing scans the table.
type overdueSessions struct {
	count    atomic.Int64
	isOver   atomic.Bool // Sweep has ended, so no timer is set any more
	entries  *inbox[*Entry]
	poolless *inbox[driver.SessionID] // overdue sessions whose pool this host lacks, and which have no entry yet
}

// inbox is an unbounded queue from the sessions' timers to Sweep. Adding to it never blocks.
type inbox[T any] struct {
	arrived chan struct{} // capacity 1; signals that found has new items

	mu    sync.Mutex // guards found; not on the path of a tool call
	found []T
}

func newInbox[T any]() *inbox[T] { return &inbox[T]{arrived: make(chan struct{}, 1)} }

func (in *inbox[T]) add(one T) {
	in.mu.Lock()
	in.found = append(in.found, one)
	in.mu.Unlock()
	select {
	case in.arrived <- struct{}{}:
	default:
	}
}

func (in *inbox[T]) take() []T {
	in.mu.Lock()
	defer in.mu.Unlock()
	found := in.found
	in.found = nil
	return found
}

// countedAs says which of its table's counters includes an entry.
type countedAs uint8

const (
	asLive countedAs = iota
	asOverdue
	asRemoved
)

// countAs moves the entry from its current counter in the table to the counter next. The session's mutex is held.
func (s *Entry) countAs(next countedAs) {
	if s.counted == next || s.counted == asRemoved {
		return
	}
	s.table.addTo(next, 1)
	s.table.addTo(s.counted, -1)
	s.counted = next
}

func (t *Table) addTo(count countedAs, n int64) {
	switch count {
	case asLive:
		t.live.Add(n)
	case asOverdue:
		t.overdue.count.Add(n)
	case asRemoved:
	}
}

// limit returns how many live sessions the table accepts. Up to t.max overdue sessions are free, and each further overdue
// session lowers the limit by one. That bounds the table when sessions arrive faster than close hooks finish.
func (t *Table) limit() int64 { return t.max - max(t.overdue.count.Load()-t.max, 0) }

// withOverdue returns the context for a write that opens a session. It carries the number of overdue sessions, by which
// the registry raises its own limit.
func (t *Table) withOverdue(ctx context.Context) context.Context {
	return overdue.With(ctx, int(t.overdue.count.Load()))
}

// isIdleTooLong reports whether an open session has been unused for longer than its time to live. The session's mutex is held.
func (s *Entry) isIdleTooLong(now time.Time) bool {
	unused := s.phase == phaseOpen && s.holders == 0 && s.pending == nil
	return unused && s.ttl() > 0 && now.Sub(s.idleSince()) > s.ttl()
}

// setTimer schedules checkOverdue for the time when the session expires if it stays unused. Calls don't reset the timer.
// A session that is already past that time is either in use or couldn't be ended. It's rechecked after as long as it has
// been overdue, so the pauses double. The session's mutex is held.
func (s *Entry) setTimer() {
	ttl := s.ttl()
	if ttl <= 0 || s.counted == asRemoved || s.table.overdue.isOver.Load() {
		return
	}
	wait := time.Until(s.idleSince().Add(ttl).Add(time.Nanosecond))
	if wait <= 0 {
		wait = max(min(-wait, ttl, recheckMost), recheckLeast)
	}
	if s.timer == nil {
		s.timer = time.AfterFunc(wait, s.checkOverdue)
		return
	}
	s.timer.Reset(wait)
}

// checkOverdue passes the session to Sweep if it has been idle for too long, and otherwise sets its timer again. A
// session at rest needs no timer until adopt gives it a home.
func (s *Entry) checkOverdue() {
	_, isUndecided := s.undecided(time.Now())
	hasData := isUndecided && (s.mayGiveSaved() || s.table.hasStoredData(context.Background(), s.id))
	s.mu.Lock()
	s.idle.hasData = hasData || s.UsesMemory()
	isDue := s.recount() || s.isIdleTooLong(time.Now())
	switch {
	case s.phase == phaseOpen && s.expiry == nil && s.isAtRest():
		s.timer, isDue = nil, false
	case !isDue:
		s.setTimer()
	}
	s.mu.Unlock()
	if isDue {
		s.table.overdue.entries.add(s)
	}
}

// checkLater sets the timer again for a session that Sweep couldn't end.
func (s *Entry) checkLater() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recount()
	s.setTimer()
}

// recount counts the session as live or overdue, and reports whether it's overdue. The session's mutex is held.
func (s *Entry) recount() (isOverdue bool) {
	if s.expiry != nil || s.phase == phaseExpired || (s.isIdleTooLong(time.Now()) && (s.mayEnd() || !s.idle.hasData)) {
		s.countAs(asOverdue)
	} else {
		s.countAs(asLive)
	}
	return s.counted == asOverdue
}

// uncount removes an entry from its table's counters, once it has left the table.
func (s *Entry) uncount() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.countAs(asRemoved)
	if s.timer != nil {
		s.timer.Stop()
	}
}

// stopTimers stops the expiry timers when the host ends, so that the table can be garbage-collected.
func (t *Table) stopTimers() {
	t.overdue.isOver.Store(true)
	for _, v := range t.poolless.Range {
		timer, _ := v.(*time.Timer)
		timer.Stop()
	}
	for _, v := range t.byID.Range {
		s, _ := v.(*Entry)
		s.mu.Lock()
		if s.timer != nil {
			s.timer.Stop()
		}
		s.mu.Unlock()
	}
}
