package pool

import (
	"maps"
	"math"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Ticket is a call's right to wait in a pool, for its session's turn or for a slot.
// QueueSize bounds the tickets that are held, QueueTimeout the time. A call that gets both
// at once holds none.
type Ticket struct {
	pool     *Pool
	flow     fairqueue.Flow // the calls that it shares its turn with
	class    fairqueue.Class
	call     string // the call's id
	tool     string
	caller   string
	replica  string
	line     *Lineage
	metadata *map[string]string // of a call in a trace; nil: it's in none
	// session and affinity are what the call asks for; empty: nothing.
	session  driver.SessionID
	affinity driver.Affinity

	left      <-chan struct{} // closed when another node owns the session; nil: the call has none
	leaseOver <-chan struct{} // closed when another node may own it; nil: never

	held bool // it counts in Pool.waiting, whose mutex guards it
	// While the ticket is held, place is its link in Pool.holders, and waiter is its call in a queue for a slot, if it's in one.
	place     fairqueue.Link[*Ticket]
	waiter    *waiter
	displaced chan struct{} // closed when the call has to give way; nil: it has waited for nothing but a slot
	// served says that the call has had its turn, but its worker was dead. The call goes to the
	// front of its flow.
	served     bool
	away       bool  // it would wait for its session's home for ever, and takes another worker
	isHook     bool  // it's the host's own
	isReserved bool  // its tool is no tool of the adapter
	isJob      bool  // only its deadline ends its wait
	isStored   bool  // it's the attempt of a stored job
	hasQueued  bool  // it has waited for a slot
	firstLook  *look // at the paths of a sandbox; nil: it has had none
	timer      *time.Timer
	since      time.Time // when it began to wait without the timer; zero: it didn't

	keyed *keyedCall // nil: its tool takes no keyed resource

	move      *move   // nil: the call waits for its home alone
	movesFrom *Member // the home of its latest checkout, if that has granted another worker

	mayRevoke bool // the call is placed again if a worker gives it back
	revocable bool // autoPrefetch may give it to a busy worker
	revoked   bool // such a worker has given it back
}

// NewTicket makes the ticket of a call to p. line names the calls that it's nested in.
func NewTicket(p *Pool, id string, r driver.Request, line *Lineage) *Ticket {
	t := &Ticket{
		pool:       p,
		flow:       fairqueue.FlowOf(r.Caller, string(r.Session)),
		class:      fairqueue.ClassOf(int(r.Priority), line != nil),
		call:       id,
		tool:       r.Tool,
		caller:     r.Caller,
		replica:    r.Replica,
		line:       line,
		isHook:     r.Tool == driver.HookRestore,
		isReserved: driver.IsReserved(r.Tool),
		session:    r.Session,
		affinity:   r.Affinity,
		isJob:      driver.IsPatient(&r),
	}
	if tracing.Has(r.Metadata) || tracing.HasBaggage(r.Metadata) {
		t.metadata = new(maps.Clone(r.Metadata)) // a run can outlast its caller, which may then change the map
	}
	return t
}

// MarkStored says that the call is the attempt of a stored job. The breaker counts no crash of a worker that has one.
func (t *Ticket) MarkStored() { t.isStored = true }

// Lineage names the calls that the ticket's call is nested in; nil: none.
func (t *Ticket) Lineage() *Lineage { return t.line }

// Pool is the pool that the call waits for.
func (t *Ticket) Pool() *Pool { return t.pool }

// Affinity is what the call asks for; empty: nothing.
func (t *Ticket) Affinity() driver.Affinity { return t.affinity }

// LeaveWhen makes Checkout fail with session_moved when left is closed.
func (t *Ticket) LeaveWhen(left <-chan struct{}) { t.left = left }

// LeaveAtLeaseEnd makes Checkout fail with fenced when over is closed.
func (t *Ticket) LeaveAtLeaseEnd(over <-chan struct{}) { t.leaseOver = over }

// GoFirst puts the call before the others of its flow. It's for a call that has had its turn, but
// whose worker was dead and nothing ran.
func (t *Ticket) GoFirst() { t.served = true }

// Timeout is how long the call may wait.
func (t *Ticket) Timeout() time.Duration {
	if t.isJob {
		return math.MaxInt64
	}
	return t.pool.Config().QueueTimeout
}

// take counts the call as waiting, or fails with queue_full; the pool's mutex is held.
func (t *Ticket) take() error {
	if t.held {
		return nil
	}
	if t.pool.queued() >= t.pool.Config().QueueSize && !t.revoked && !t.pool.displaceFor(t) {
		return t.pool.withSlotsHint(errdefs.New(errdefs.QueueFull, "%d calls wait for pool %s already", t.pool.queued(), t.pool.name))
	}
	t.held = true
	t.pool.waiting++
	t.pool.holders.add(t)
	return nil
}

// drop stops counting the call as waiting; the pool's mutex is held.
func (t *Ticket) drop() {
	if t.held {
		t.held = false
		t.pool.waiting--
		t.pool.holders.remove(t)
	}
}

// Wait counts the call as waiting, or fails with queue_full. The caller then also waits for Displaced.
func (t *Ticket) Wait() error {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	t.displaced = make(chan struct{})
	return t.take()
}

// Expired delivers when the call has waited for QueueTimeout. The time runs from the first
// wait.
func (t *Ticket) Expired() <-chan time.Time {
	if t.timer == nil {
		left := t.Timeout()
		if !t.since.IsZero() {
			left -= time.Since(t.since)
		}
		t.timer = time.NewTimer(left)
	}
	return t.timer.C
}

// renew starts the time anew.
func (t *Ticket) renew() {
	t.Expired()
	t.timer.Reset(t.Timeout())
}

// RenewForSandboxes is called when the time has run out, and reports whether the call may go on waiting. While the pool
// starts workers in place of old sandboxes, or of a worker that has ended to free its GPUs, the time runs only from when
// the first is ready.
func (t *Ticket) RenewForSandboxes() bool {
	return t.countOnly(min(t.pool.sinceRenewal(), t.pool.sinceSwap()))
}

// renewForHome is RenewForSandboxes for a call that waits for its session's home. Where a call may have waited for that
// worker's start, the time runs only from when it got ready.
func (t *Ticket) renewForHome(home *Member) bool {
	if settings := t.pool.Config().Settings; !settings.PerSession && settings.Sandbox == "" {
		return false
	}
	t.pool.mu.Lock()
	readySince := home.age.since
	t.pool.mu.Unlock()
	return t.countOnly(time.Since(readySince))
}

// countOnly sets the time that has run out as if the call had waited no longer, and reports whether some is left.
func (t *Ticket) countOnly(waited time.Duration) bool {
	left := t.Timeout() - waited
	if left > 0 {
		t.timer.Reset(left)
	}
	return left > 0
}

// Close ends the waiting, whether the call got a slot or not.
func (t *Ticket) Close() {
	if t.timer == nil {
		return
	}
	t.timer.Stop()
	t.pool.mu.Lock()
	t.drop()
	t.pool.mu.Unlock()
}

// renewForStart gives a call that takes any worker a new wait if one is being started for it, and reports whether it has.
func (t *Ticket) renewForStart() bool {
	if t.pool.startingFromZero() || t.pool.startsWorkersForSessions() {
		t.renew()
		return true
	}
	return t.RenewForSandboxes()
}
