package leader

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// LeaseExpiry is when a leader may be sure that a lease has ended whose renewal it received at
// an instant of its clock. Clocks may be 10 % off: 1.25 s at 1.1 times the true rate is longer
// than 1 s at 0.9.
func LeaseExpiry(received, length time.Duration) time.Duration { return received + length + length/4 }

// longestLease is the most time that a lease of a node has left, even if a former leader has
// granted it. row is nil for a node that is forgotten.
func (l *Leader) longestLease(row *fsm.Member) time.Duration {
	if row == nil {
		return fsm.MaxLeaseLength
	}
	return cmp.Or(row.LeaseLength, l.Lease)
}

// assumeLease returns the lease that a node would have if it had got its longest lease at the
// instant at.
func (l *Leader) assumeLease(row *fsm.Member, at time.Duration) *nodeLease {
	length := l.longestLease(row)
	return &nodeLease{incarnation: row.Incarnation, expires: LeaseExpiry(at, length), limit: length}
}

// grant extends a lease by as much of the wanted length as the registry allows.
func (w *nodeLease) grant(received, wanted time.Duration) {
	w.wanted = min(wanted, fsm.MaxLeaseLength)
	w.granted = min(w.wanted, w.limit)
	w.heard = max(w.heard, received)
	w.expires = max(w.expires, LeaseExpiry(received, w.granted))
}

// recordLeaseLengths writes the lengths that nodes ask for to the registry, since the next leader
// must wait for the leases that this leader has granted. A longer lease is granted only after it's
// recorded. A shorter length is recorded only after the longer leases have run down to it.
func (l *Leader) recordLeaseLengths(ctx context.Context) {
	for _, row := range l.Machine.Members() {
		w, length := l.nextLeaseLength(row)
		if w == nil {
			continue
		}
		if _, err := l.Propose(ctx, fsm.SetLeaseLength(driver.Owner{Node: row.ID, Incarnation: row.Incarnation}, length, l.term)); err != nil {
			return // the next check tries again
		}
		l.mu.Lock()
		w.limit = length
		l.mu.Unlock()
	}
}

// nextLeaseLength returns a node's lease and the length to record for it. The lease is nil if there
// is nothing to record. Otherwise no lease of the node exceeds that length from here on, whether or
// not the write succeeds.
func (l *Leader) nextLeaseLength(row *fsm.Member) (*nodeLease, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.leases[row.ID]
	switch {
	case !w.renewedBy(row), !row.Serves(), row.Status == fsm.StatusPausing:
		return nil, 0
	case w.wanted == w.limit && w.wanted == row.LeaseLength, w.expires > LeaseExpiry(l.Now(), w.wanted):
		return nil, 0
	}
	w.limit = min(w.limit, w.wanted)
	return w, w.wanted
}

// KnowsLeaseLengths reports whether the registry has the length of every lease that may still
// last. Only then can nodes of different timings lead each other.
func (l *Leader) KnowsLeaseLengths() bool {
	for _, row := range l.Machine.Members() {
		if row.Serves() && row.LeaseLength == 0 {
			return false
		}
	}
	return true
}
