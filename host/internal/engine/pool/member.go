package pool

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/stats"
)

// nextStates lists the states that may follow s.
func nextStates(s poolstatus.WorkerState) []poolstatus.WorkerState {
	switch s {
	case poolstatus.WorkerStarting:
		return []poolstatus.WorkerState{poolstatus.WorkerSpare, poolstatus.WorkerReady, poolstatus.WorkerDead}
	case poolstatus.WorkerSpare:
		return []poolstatus.WorkerState{poolstatus.WorkerReady, poolstatus.WorkerStopping, poolstatus.WorkerDead}
	case poolstatus.WorkerReady:
		return []poolstatus.WorkerState{poolstatus.WorkerDraining, poolstatus.WorkerStopping, poolstatus.WorkerDead}
	case poolstatus.WorkerDraining:
		return []poolstatus.WorkerState{poolstatus.WorkerStopping, poolstatus.WorkerDead}
	case poolstatus.WorkerStopping:
		return []poolstatus.WorkerState{poolstatus.WorkerDead}
	case poolstatus.WorkerDead:
		return nil
	}
	return nil
}

// Member is one worker in its pool. The pool's mutex guards all fields but the constant
// ones (id, pool, seat, launched) and the atomic ones.
//
// The fields that a scheduling decision reads come first, in two cache lines, because the
// workers of a large pool aren't in the cache.
type Member struct {
	state      poolstatus.WorkerState
	slots      int
	batchSlots int                        // how many of the slots only let calls gather for a batch
	busy       int                        // running and prefetched calls
	done       <-chan struct{}            // the worker's
	pins       *fairqueue.Pinned[*waiter] // calls that wait for this worker alone; nil: there has been none
	worker     driver.Worker              // nil before it's ready and once it's dead
	running    fairqueue.Fifo[*Grant]
	prefetched fairqueue.Fifo[*Grant]  // calls beyond its slots, which wait in the worker
	revocable  int                     // how many of the busy calls are revocable
	stalled    bool                    // it has given calls back, and has ended none since
	exclusive  bool                    // its first call claims it
	withheld   bool                    // it's exclusive, and no call may claim it any more
	isOld      bool                    // it's in service with an old sandbox
	claim      *claim                  // nil: it isn't claimed
	stuck      int                     // running calls that have calls of their own in pins
	free       fairqueue.Link[*Member] // in Pool.idle, partly, occupied or full
	runs       stats.Runs

	uses        map[string]*toolUse     // by tool; nil: it names no batch tool, and the next three are zero
	parkedRound uint64                  // the round of the last of its parked calls that has had its turn
	overtaken   uint64                  // the parked calls up to this number have seen a job or a hook go to the worker before them
	batched     int                     // calls of batch tools
	unbatched   int                     // other calls in the worker that may be long
	parked      fairqueue.Fifo[*waiter] // busy calls that are still in Checkout

	cache *workerCache // nil: it has had no call with a keyed resource

	id              driver.WorkerID
	pool            *Pool
	seat            int // for a spare worker, it's set when a seat takes the worker
	launched        time.Time
	hasLoaded       atomic.Bool             // a call of a session has got past the load of its memory
	conf            atomic.Pointer[Config]  // with which it was started; nil: it wasn't yet
	pathsVersion    atomic.Uint64           // readPaths.version at its start
	arrivedBefore   atomic.Uint64           // Pool.arrived at its start
	targets         sandbox.Targets         // what its sandbox is bound to; constant once it's ready
	leavesSince     time.Time               // since when its sessions wait for a newer sandbox; zero: they don't
	lacksNamespaces bool                    // its sandbox has Landlock alone; constant once it's ready
	isGivenUp       bool                    // a session's call needs a newer sandbox, so the worker is to end
	storedJobs      atomic.Int32            // how many of its calls are attempts of stored jobs
	crashCounted    atomic.Bool             // the breaker has been told of its crash
	overran         atomic.Bool             // it's evicted for a tool's own timeout
	blameless       atomic.Bool             // it was killed only because callers gave up, or has ended with a stored job
	served          atomic.Bool             // a call on it has ended well
	tainted         atomic.Bool             // its seat stays empty for Barrier.Taint
	evictor         atomic.Pointer[evictor] // nil: every call on it stops
	mustStop        chan struct{}           // closed when a living worker is tainted: its seat drains and stops it
	process         driver.Process
	sessions        int           // counts the sessions whose home it is
	strictSessions  int           // how many of these sessions can't be served elsewhere
	leasedSessions  int           // how many of the strict sessions need a lease
	isPinned        bool          // it's pinned because of leasedSessions
	frozen          bool          // it waits for a lease, and gets no calls
	reattached      bool          // another host started it
	adopted         bool          // it was a neighbour's worker, and is here for its sessions alone
	surplusStay     time.Duration // not zero: it's a home without a seat, counts as adopted, and is retired after that time
	retiring        bool          // it only finishes the calls of an earlier host, and counts as adopted and frozen
	unresponsive    int           // running calls that don't stop although they were cancelled
	drained         chan struct{} // closed when no other calls are left; nil: nothing waits for that
	isDrained       bool          // drained is closed
	servesPinned    bool          // while it drains, it still serves pins
	handsOver       bool          // while it drains, it still serves the sessions whose home it is
	stay            stay
	successor       *Member      // the worker that replaces it; nil: none does
	isSwapped       bool         // it starts after the end of the worker that it replaces
	probe           *sharedProbe // the latest probe on behalf of cancelled calls; nil: there has been none

	startedWorker atomic.Pointer[driver.Worker] // see started
	hooks         atomic.Pointer[[]string]      // hooks of sessions that its adapter has

	age      age    // when it's due for recycling
	maxCalls uint64 // the number of calls at which the reconciler is woken; zero: never, or not again
}

func newMember(p *Pool, seat int, id driver.WorkerID) *Member {
	m := &Member{id: id, pool: p, seat: seat, launched: time.Now(), state: poolstatus.WorkerStarting, mustStop: make(chan struct{})}
	m.free.Value = m
	m.pathsVersion.Store(p.readPaths.version.Load())
	return m
}

// ID names the worker.
func (m *Member) ID() driver.WorkerID { return m.id }

// Pool is the pool that the worker belongs to.
func (m *Member) Pool() *Pool { return m.pool }

// Reattached reports whether another host started the worker.
func (m *Member) Reattached() bool { return m.reattached }

// HasHook reports whether the worker's adapter has a hook of sessions. It takes no lock, and is false while the worker starts.
func (m *Member) HasHook(hook string) bool {
	hooks := m.hooks.Load()
	return hooks != nil && slices.Contains(*hooks, hook)
}

// Hooked reports whether m is in service and its adapter has a hook.
func (p *Pool) Hooked(m *Member, hook string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m != nil && m.servesSessions() && m.HasHook(hook)
}

// transition moves to a state and reports whether that's allowed. If it isn't, nothing
// changes: the worker was stopped or marked dead by another goroutine first.
func (m *Member) transition(to poolstatus.WorkerState) bool {
	if !slices.Contains(nextStates(m.state), to) {
		return false
	}
	m.state = to
	return true
}

// available reports whether a call can be granted a slot. A worker that hands its sessions
// over has slots for their calls alone, because no other call finds it.
func (m *Member) available() bool {
	if m.busy >= m.slots || m.frozen {
		return false
	}
	return m.state == poolstatus.WorkerReady || m.isHandingOver()
}

// isHandingOver reports whether the worker drains, but still serves the sessions whose home it is.
func (m *Member) isHandingOver() bool {
	return m.state == poolstatus.WorkerDraining && m.handsOver
}

// enter counts a call that was granted a slot or a place behind.
func (m *Member) enter() {
	m.busy++
	m.pool.usage.enter()
}

// noteCalls wakes the reconciler when the worker has run Recycle.MaxCalls calls. It runs
// with every call, so it's one comparison.
func (m *Member) noteCalls() {
	if m.maxCalls > 0 && m.runs.Started() >= m.maxCalls {
		m.maxCalls = 0
		m.age.callsExceeded = true
		m.pool.wakeReconciler()
	}
}

// ended reports whether the process of a worker in service is gone. Its seat may not have
// noticed yet.
func (m *Member) ended() bool {
	select {
	case <-m.done:
		return true
	default:
		return false
	}
}

// gone reports whether the worker will never take a call again, except for a session
// that it still has to hand over.
func (m *Member) gone() bool {
	return m.state == poolstatus.WorkerDraining || m.state == poolstatus.WorkerStopping || m.state == poolstatus.WorkerDead
}

// servesSessions reports whether the worker takes calls of the sessions whose home it is, now
// or once it's ready.
func (m *Member) servesSessions() bool {
	return !m.gone() || m.isHandingOver()
}

// Worker is nil before the worker is ready, and once it's dead.
func (m *Member) Worker() driver.Worker {
	m.pool.mu.Lock()
	defer m.pool.mu.Unlock()
	return m.worker
}

// started is the worker from its start on, also as a spare, and nil once it's dead. It takes no lock.
func (m *Member) started() driver.Worker {
	if w := m.startedWorker.Load(); w != nil {
		return *w
	}
	return nil
}
