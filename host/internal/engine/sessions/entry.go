package sessions

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Entry is what the engine knows of one session: its record, its home, and the queue of
// calls that wait for their turn. The registry keeps the record. The engine reads it once,
// and writes it only when the home changes.
type Entry struct {
	id    driver.SessionID
	table *Table

	usesMemory atomic.Bool // set under mu, and never reset

	mu   sync.Mutex // guards all below; held for memory access only
	pool *pool.Pool // the pool in the session's record; before there's a record, the pool of the call that holds the turn
	state
	holders int     // number of calls that have the turn; several when it's shared
	resumed int     // how many of the holders are calls that an earlier host started
	shared  bool    // the turn is shared: further calls of a concurrent session may have it too
	expiry  *expiry // the attempt under way to end the expired session; nil: there's none
	counted countedAs
	timer   *time.Timer // calls checkOverdue; nil: the session isn't recorded, never expires, or is at rest
	queue   fairqueue.Fifo[*turnWaiter]
	record  driver.Session
	home    *pool.Member // nil: the session has no home on this host
	next    *pool.Member // the successor of the home that the session was taken off; nil: there's none
	// held by a call that binds a new home or runs the open or restore hook; closed on release; nil: free
	homeLock       chan struct{}
	search         chan struct{} // set while a call gets a worker for the session (see BeginSearch), and then closed
	lastUse        time.Time
	isSavedForStop bool      // the save hook has run for a stop, and no call has begun since
	isTied         bool      // the registry's record has an affinity stricter than hint
	calmAt         time.Time // when the count of recent moves from busy homes drops to zero
	client         connection
	owner          string // the token or JWT subject that has called the session under this host; empty: none
	idle           idleness
	lastEpoch      uint64       // the result of Table.lastEpoch at the time when this host got the session
	departedAt     uint64       // the record's epoch, if an earlier host took the session off the recorded home; otherwise zero
	memoryAt       *pool.Member // the worker that holds the session's current memory; nil: unknown, or none

	// calls wait for this while a last home is rejoined or a new home is recorded late; nil: no wait
	pending        chan struct{}
	homeLockHolder *pool.Grant     // the grant of the call that runs the open or restore hook
	gone           chan struct{}   // closed when the session is disowned or terminated, so that waiting calls fail
	stop           chan struct{}   // closed when the session is terminated, which cancels its running calls
	saved          []byte          // the save hook's result at an earlier home, for the restore hook; nil: nothing
	running        []*pool.Grant   // grants of the calls and hooks that are on a worker, or about to be
	earlier        *earlierUse     // the last call under an earlier host; nil: it isn't known
	endSlot        HeldSlot        // the slot that lastWake keeps for the close hook; nil: none
	lateRecord     *driver.Session // a record for this node that arrived while phase was phaseNew; nil: none
}

func newEntry(t *Table, id driver.SessionID, p *pool.Pool) *Entry {
	return &Entry{id: id, table: t, pool: p, lastUse: time.Now(), gone: make(chan struct{}), stop: make(chan struct{})}
}

// ID is the session's id.
func (s *Entry) ID() driver.SessionID { return s.id }

// Pool is the pool of an open session.
func (s *Entry) Pool() *pool.Pool { return s.pool }

// Open reports whether the session is recorded and has neither ended nor moved.
func (s State) Open() bool { return s.phase == phaseOpen }

// checkPhase fails unless calls may use the session. The session's mutex is held.
func (s *Entry) checkPhase() error {
	switch s.phase {
	case phaseNew, phaseOpen:
		return nil
	case phaseExpired:
		return driver.SessionExpired(s.id)
	case phaseMoved:
		return driver.SessionMoved(s.id)
	case phaseClosed:
		return errClosed
	}
	return errClosed
}

// claim assigns the pool p to a session that isn't recorded yet. p is the pool of the call that holds the turn, and a nil
// p changes nothing. claim returns the session's phase and pool.
func (s *Entry) claim(p *pool.Pool) (phase, *pool.Pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == phaseNew && p != nil {
		s.pool = p
	}
	return s.phase, s.pool
}

// recordedEarlier and recordedNow name the argument fresh of adopt and takeOver.
const (
	recordedEarlier = false
	recordedNow     = true
)

// adopt copies the registry's record of the session into the entry, unless the entry already has a newer epoch. home is
// the worker that the record names, or nil if that worker isn't on this host. fresh says that the caller has just recorded
// home as the session's home.
//
// If the session has no home but left names its last home, the session may return to that worker. Its calls then wait
// until settled is called. If no call has to wait, settled is nil.
func (s *Entry) adopt(record driver.Session, home *pool.Member, fresh bool, left driver.Left) (settled func()) {
	memory := s.table.memoryOf(s)
	fresh = s.table.takeUnseenOpen(record) || fresh
	isOld := !fresh && home != nil && home.Reattached() && !isYetToWake(record, memory, home)
	s.mu.Lock()
	// Only a home that has survived an earlier host skips the open or restore hook. Any other home gets the hook, even if
	// the hook may have run there already: a second restore is harmless, and a missed restore loses data.
	e := eventNewHome
	switch {
	case isOld && memory.Worker == record.Home:
		e = eventOldMemoryHome
	case isOld:
		e = eventOldHome
	case home == nil && record.Home != "" && record.Epoch != s.departedAt:
		e = eventMissingHome
	case home == nil:
		e = eventNoHome
	}
	if record.Epoch < s.record.Epoch || !s.transition(e) {
		s.mu.Unlock()
		return nil
	}
	if !fresh {
		s.transition(eventFoundOpened)
	}
	if memory.Exists() {
		s.usesMemory.Store(true)
	}
	old, p := s.home, s.pool
	s.isTied = record.Affinity.Rank() > driver.AffinityHint.Rank()
	record = s.withMemoryAffinity(record)
	s.record, s.home, s.next = record, home, nil
	if s.timer == nil {
		s.setTimer()
	}
	if left.Home != "" && home == nil && s.pending == nil {
		settled = s.holdCalls()
	}
	s.mu.Unlock()
	p.MoveHome(old, home, record)
	return settled
}

// GoOn binds the session to home, the worker that was its home before the session came to
// this node.
func (s *Entry) GoOn(record driver.Session, home *pool.Member) {
	s.adopt(record, home, recordedEarlier, driver.Left{})
}

// end marks the session as closed, and removes it from the pool's count of sessions at its home.
func (s *Entry) end() {
	s.mu.Lock()
	old, p, record := s.home, s.pool, s.record
	s.transition(eventClosed)
	s.home = nil
	s.dropSaved()
	s.mu.Unlock()
	s.releaseEndSlot()
	p.MoveHome(old, nil, record)
}

// State is a copy of an Entry's state, for the call that has the turn.
type State struct {
	Record driver.Session

	state
	home     *pool.Member
	next     *pool.Member
	pending  <-chan struct{}
	memoryAt *pool.Member

	takenOverAt uint64
}

// State returns a copy of the session's state.
func (s *Entry) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return State{
		Record: s.record, state: s.state, home: s.home, next: s.next, pending: s.pending, memoryAt: s.memoryAt, takenOverAt: s.takenOverAt(),
	}
}

// Renew replaces the record of an open session. The new record must differ only in its epoch.
func (s *Entry) Renew(record driver.Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == phaseOpen {
		s.record = s.withMemoryAffinity(record)
	}
}

// lockHome lets one call at a time bind a new home, or run the home's hook in the slot of g
// (nil: no hook). That call gets done, which it calls at the end. Other calls get a nil
// done, and wait, which is closed then.
//
// lockHome doesn't wait for the session's running calls to end, because the caller may be nested in one of them.
func (s *Entry) lockHome(g *pool.Grant) (done func(), wait <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.homeLock != nil {
		return nil, s.homeLock
	}
	moving := make(chan struct{})
	s.homeLock, s.homeLockHolder = moving, g
	return func() {
		s.mu.Lock()
		s.homeLock, s.homeLockHolder = nil, nil
		s.mu.Unlock()
		close(moving)
	}, nil
}

// homeLockedWithin reports whether a call with this lineage is nested in the hook that holds the home lock.
func (s *Entry) homeLockedWithin(line *pool.Lineage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return line.Holds(s.homeLockHolder)
}

// boundTo returns the session's pool, or nil if the session isn't open.
func (s *Entry) boundTo() *pool.Pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase != phaseOpen {
		return nil
	}
	return s.pool
}

// concurrent reports whether the session is open and its calls share a turn.
func (s *Entry) concurrent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sharesTurn()
}
