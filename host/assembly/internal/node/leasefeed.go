package node

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// LeaseEnded is a lease's deadline that has surely passed: the first nanosecond of
// CLOCK_BOOTTIME.
const LeaseEnded = 1

// leaseFeed passes the registry's news about this node's lease and sessions on: the
// lease's deadline to the shim, changes of ownership to the engine. The registry calls
// onLease and onOwner while it holds locks, and before there is an engine. So these
// only store the newest state, and run delivers it.
type leaseFeed struct {
	launcher leaseSetter
	log      hclog.Logger
	wake     chan struct{} // capacity 1: there is news
	clock    cluster.Clock
	grace    time.Duration
	ended    bool // the engine was told that the lease has ended; run alone uses it

	mu          sync.Mutex // guards all below
	lease       cluster.Lease
	changes     map[driver.SessionID]driver.OwnerChange // the newest change of each session
	engine      ownerEngine                             // nil until bind
	incarnation uint64                                  // under which the engine owns its sessions; zero: none
}

// leaseSetter freezes the workers of sessions when the lease ends.
type leaseSetter interface{ SetLease(deadline int64) error }

// ownerEngine is the part of the engine that ownership of sessions concerns.
type ownerEngine interface {
	OwnerChanged(c driver.OwnerChange)
	LeaseEnded()
	LeaseReturned()
	Disown()
	Room() map[string]uint32
}

// newLeaseFeed returns a feed without a lease: workers that survived an earlier host
// stay frozen until the registry grants one. grace is for how long after the end of a
// lease no other node gets the sessions.
func newLeaseFeed(l leaseSetter, log hclog.Logger, clock cluster.Clock, grace time.Duration) *leaseFeed {
	return &leaseFeed{launcher: l, log: log, clock: clock, grace: grace, wake: make(chan struct{}, 1), changes: map[driver.SessionID]driver.OwnerChange{}}
}

// onLease stores a change of the lease. It doesn't block.
func (t *leaseFeed) onLease(l cluster.Lease) {
	t.mu.Lock()
	t.lease = l
	t.mu.Unlock()
	t.signal()
}

// onOwner stores that the node has got or lost a session. It doesn't block.
func (t *leaseFeed) onOwner(c driver.OwnerChange) {
	t.mu.Lock()
	t.changes[c.Session.ID] = c
	t.mu.Unlock()
	t.signal()
}

// room tells for how many more sessions each pool has room; nil before there's an
// engine.
func (t *leaseFeed) room() map[string]uint32 {
	t.mu.Lock()
	engine := t.engine
	t.mu.Unlock()
	if engine == nil {
		return nil
	}
	return engine.Room()
}

// bind sets the engine. It has read the registry by then.
func (t *leaseFeed) bind(engine ownerEngine) {
	t.mu.Lock()
	t.engine, t.incarnation = engine, t.lease.Incarnation
	t.mu.Unlock()
}

func (t *leaseFeed) signal() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// run delivers news until ctx ends. Call it once the engine has seated its workers: the
// first lease lets frozen survivors go on.
func (t *leaseFeed) run(ctx context.Context) {
	t.signal()
	lost := time.NewTimer(0)
	defer lost.Stop()
	for {
		select {
		case <-t.wake:
			t.deliver()
			lost.Reset(t.untilLost())
		case <-lost.C:
			if left := t.untilLost(); left > 0 {
				lost.Reset(left) // the clocks differ after the machine has slept
				continue
			}
			t.leaseEnded()
		case <-ctx.Done():
			return
		}
	}
}

// deliver gives the news to the engine and the shim. If the node has got a new
// incarnation, the sessions of the old one belong to others. Their workers are ended
// before a new lease would let them go on.
func (t *leaseFeed) deliver() {
	t.mu.Lock()
	lease, held, engine, changes := t.lease, t.incarnation, t.engine, t.changes
	t.incarnation, t.changes = lease.Incarnation, map[driver.SessionID]driver.OwnerChange{}
	t.mu.Unlock()
	lost := held != 0 && held != lease.Incarnation
	if lost {
		t.setLease(LeaseEnded)
		t.log.Warn("this node was given up for dead: it owns its sessions no more")
		engine.Disown()
	}
	t.setLease(deadlineOf(lease))
	if t.ended && t.untilLost() > 0 {
		t.ended = false
		engine.LeaseReturned()
	}
	for _, c := range changes {
		engine.OwnerChanged(c)
	}
}

// leaseEnded tells the engine that other nodes may own its sessions.
func (t *leaseFeed) leaseEnded() {
	t.mu.Lock()
	engine := t.engine
	t.mu.Unlock()
	t.ended = true
	engine.LeaseEnded()
}

// untilLost is how long it takes until other nodes may own this node's sessions, unless its
// lease is renewed.
func (t *leaseFeed) untilLost() time.Duration {
	t.mu.Lock()
	end := t.lease.Deadline
	t.mu.Unlock()
	if end == cluster.Forever || end == 0 { // zero: the leader has refused to renew it
		return end
	}
	return max(end+t.grace-t.clock.Now(), 0)
}

func (t *leaseFeed) setLease(deadline int64) {
	if err := t.launcher.SetLease(deadline); err != nil {
		t.log.Error("the shim can't be told of the lease", "error", err)
	}
}

// deadlineOf translates a lease's deadline into the shim's: zero means no end.
func deadlineOf(l cluster.Lease) int64 {
	switch {
	case l.Deadline == cluster.Forever:
		return 0
	case l.Deadline <= 0:
		return LeaseEnded
	}
	return int64(min(l.Deadline, time.Duration(math.MaxInt64)))
}
