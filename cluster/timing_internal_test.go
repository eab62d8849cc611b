package cluster

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestBoundsOfEachTimingHoldTogether(t *testing.T) {
	t.Parallel()
	for _, name := range []string{TimingLAN, TimingSlow, TimingWAN} {
		pace, err := timingOf(name)
		if err != nil {
			t.Fatal(err)
		}
		// A renewal is half its period old, in the mean, when a leader is lost.
		if lease, needed := pace.scale(leaseTTL), pace.scale(3*heartbeat+renewEvery/2); lease < needed {
			t.Errorf("%s: a lease of %s ends while a lost leader is replaced, which takes %s", name, lease, needed)
		}
		if fast, slow := float64(leader.LeaseExpiry(0, pace.scale(leaseTTL)))/1.1, float64(pace.scale(leaseTTL))/0.9; fast < slow {
			t.Errorf("%s: a fast clock ends the leader's patience after %v, and a slow one the lease after %v", name, fast, slow)
		}
		if pace.scale(leaseTTL)+maxStallAllowance > fsm.MaxLeaseLength {
			t.Errorf("%s: the registry refuses its longest lease", name)
		}
		if pace.scale(leaderLease) > pace.scale(heartbeat) {
			t.Errorf("%s: Raft refuses it", name)
		}
	}
	_, err := Open(t.Context(), Config{Dir: t.TempDir(), Timing: "brisk"})
	wantReason(t, err, errdefs.InvalidConfig)
}

func TestSlowerTimingsFailOverAsMuchLater(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, name := range []string{TimingSlow, TimingWAN} {
		for _, led := range []bool{false, true} {
			inPreparedBubble(t, 3, func(r *rig) { r.timing = name }, func(r *rig) {
				r.net.slow(20 * time.Millisecond)
				pace, _ := timingOf(name)
				took, election := r.failover(led, 0)
				least, most := pace.scale(leaseTTL-renewEvery), election+pace.scale(1600*time.Millisecond)
				t.Logf("%s, led %t: %s", name, led, took)
				if took < least || took > most {
					r.Errorf("%s, led %t: it took %s, and not %s to %s", name, led, took, least, most)
				}
			})
		}
	}
}

func TestTimingIsChangedOnOneNodeAfterTheOther(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		for _, r.timing = range []string{TimingWAN, TimingLAN} {
			for _, name := range r.names {
				if err := r.nodes[name].Close(); err != nil {
					r.Fatal(err)
				}
				r.start(name)
				r.hasLeasesOf(name, Patience(r.timing, leaseTTL))
				r.open(name, r.timing+name)
			}
		}
	})
}
