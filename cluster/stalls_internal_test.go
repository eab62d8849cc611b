package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
)

func allowingStalls(r *rig) { r.stallAllowance = 3 * time.Second }

// stalled has a node remember a stall for a while.
func (r *rig) stalled(name string, stall, remembered time.Duration) {
	m := r.nodes[name].membership
	m.stalls.note(stall, m.clock.Now()-stallMemory+remembered)
}

// hasLeasesOf waits until the registry has a length for a node's leases, and the node has such a one.
func (r *rig) hasLeasesOf(name string, length time.Duration) {
	r.Helper()
	n := r.nodes[name]
	r.eventually(time.Minute, fmt.Sprint(name, " has leases of ", length), func() bool {
		return n.Node.machine.Member(n.ID()).LeaseLength == length && n.LeaseLeft() > length*9/10 && n.LeaseLeft() <= length
	})
}

func TestLeaseGrowsAfterAStallAndShrinksAgain(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 3, allowingStalls, func(r *rig) {
		r.voters(3)
		name := r.others(r.leader())[0]
		n, opened := r.nodes[name], r.open(name, "a")
		r.stalled(name, 600*time.Millisecond, 8*time.Second)
		r.hasLeasesOf(name, 2500*time.Millisecond)
		r.hasLeasesOf(r.leader(), leaseTTL)

		r.net.isolate(name, r.names, true)
		time.Sleep(1500 * time.Millisecond)
		r.net.isolate(name, r.names, false)
		r.hasLeasesOf(name, 2500*time.Millisecond)

		r.stalled(name, time.Hour, 2*time.Second)
		r.hasLeasesOf(name, leaseTTL+r.stallAllowance)
		r.hasLeasesOf(name, leaseTTL)
		if now, err := n.Session(r.Context(), "a"); err != nil || now.Epoch != opened.Epoch || n.Lease().Incarnation != opened.Owner.Incarnation {
			r.Errorf("the session is %+v, and was %+v: %v", now, opened, err)
		}
	})
}

// TestNextLeaderWaitsForALongerLease cuts the leader off while its own lease grows, is long, and shrinks.
func TestNextLeaderWaitsForALongerLease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, after := range []time.Duration{0, 210, 420, 900, 1300, 2000, 5000} {
		inPreparedBubble(t, 3, allowingStalls, func(r *rig) {
			r.voters(3)
			name := r.leader()
			r.open(name, "a")
			r.stalled(name, 2*time.Second, time.Second)
			time.Sleep(after * time.Millisecond)
			r.net.isolate(name, r.names, true)
			r.eventually(20*time.Second, "another node owns the session", func() bool {
				others := r.others(name)
				return r.nodes[others[0]].ownedBy()+r.nodes[others[1]].ownedBy() == 1
			})
			if left := r.nodes[name].LeaseLeft(); left > 0 {
				r.Errorf("cut off after %d ms: the session has moved, and its former owner's lease lasts for %s", after, left)
			}
			r.net.isolate(name, r.names, false)
		})
	}
}

func TestStartWaitsForTheLongerLeaseOfTheStartBefore(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 3, allowingStalls, func(r *rig) {
		r.voters(3)
		name := r.others(r.leader())[0]
		r.stalled(name, 2*time.Second, time.Minute)
		r.hasLeasesOf(name, 4*time.Second)
		r.kill(name)
		r.start(name)
		r.hasLeasesOf(name, leaseTTL)
	})
}
