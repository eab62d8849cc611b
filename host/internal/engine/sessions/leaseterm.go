package sessions

import (
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// leaseTerm is one unbroken period in which this node holds its lease, and so may serve its sessions. The next term
// begins when a call finds that the node has a lease again.
type leaseTerm struct {
	over  chan struct{} // closed by end
	end   func()        // ends the term; safe to call more than once
	ended time.Time     // when the term ended; valid once over is closed
}

func newLeaseTerm() *leaseTerm {
	t := &leaseTerm{over: make(chan struct{})}
	t.end = sync.OnceFunc(func() {
		t.ended = time.Now()
		close(t.over)
	})
	return t
}

// LeaseEnded handles the news that this node's lease ended so long ago that other nodes may own its sessions. The
// sessions' calls then fail with fenced: a waiting call hasn't run, but a running call may have had effects. The workers
// keep running and keep their data, since the node may get its lease back. LeaseEnded doesn't block, and does nothing
// while the node has a lease.
func (t *Table) LeaseEnded() {
	if t.LeaseLost() {
		t.lease.Load().end()
	}
}

// LeaseOver returns a channel that is closed when other nodes may own this node's sessions.
func (t *Table) LeaseOver() <-chan struct{} { return t.leaseOver(driver.Session{}) }

// leaseOver returns a channel that is closed when other nodes may own a session of this
// node. It's nil for a session that never leaves its node.
func (t *Table) leaseOver(record driver.Session) <-chan struct{} {
	if t.owners == nil || record.Local() {
		return nil
	}
	for {
		term := t.lease.Load()
		if !pool.IsDone(term.over) || t.owners.leaseLost() {
			return term.over
		}
		t.lease.CompareAndSwap(term, newLeaseTerm())
	}
}

// WithoutLease returns how long ago this node's lease term ended, or zero while the term lasts.
func (t *Table) WithoutLease() time.Duration {
	term := t.lease.Load()
	if !t.LeaseLost() || !pool.IsDone(term.over) {
		return 0
	}
	return time.Since(term.ended)
}

// LeaseOver returns a channel that is closed when this node's lease has ended, so that another node may own the call's
// session. A nil Turn returns a nil channel.
func (t *Turn) LeaseOver() <-chan struct{} {
	if t == nil {
		return nil
	}
	return t.leaseOver
}

// LostLease reports whether the node still has no lease, after the LeaseOver channel was closed. If the node has a lease
// again, the call may continue, and LeaseOver returns a new channel for the new lease.
func (t *Turn) LostLease() bool {
	if t.table.LeaseLost() {
		return true
	}
	t.leaseOver = t.table.leaseOver(driver.Session{})
	return false
}
