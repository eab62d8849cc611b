package cluster

import (
	"math"
	"time"
)

// These times are for a fast network: see timing.
const (
	// leaseTTL is how long a lease lasts, from the moment its renewal was sent.
	leaseTTL = time.Second
	// leaseGrace is how much longer the leader waits before it declares a node down: a tenth of the
	// lease for a slow clock, another tenth for a fast clock, and a margin. leader.LeaseExpiry adds
	// that share to a lease of any length.
	leaseGrace = 250 * time.Millisecond
	// renewEvery is the time between two renewals.
	renewEvery = 200 * time.Millisecond
	// retryEvery is the time between two tries to renew a lease, to join or to leave.
	retryEvery = 50 * time.Millisecond
)

// Forever is the deadline of a lease that doesn't end.
const Forever = time.Duration(math.MaxInt64)

// Lease is a node's right to own sessions. The zero value stands for no lease.
type Lease struct {
	Incarnation uint64        // under which the node is registered; a session's owner must have it
	Deadline    time.Duration // an instant of the node's [Clock]; Forever: the node is the only member
}

// Valid reports whether the lease lasts at an instant.
func (l Lease) Valid(now time.Duration) bool { return now < l.Deadline }

// leaseFrom returns the lease of a node whose renewal was granted. sent is when the node sent the
// renewal, by its own clock. The node counts from an earlier moment than the leader, since a message
// isn't received before it's sent.
func leaseFrom(incarnation uint64, sent, length time.Duration, alone bool) Lease {
	if alone {
		return Lease{Incarnation: incarnation, Deadline: Forever}
	}
	return Lease{Incarnation: incarnation, Deadline: sent + length}
}
