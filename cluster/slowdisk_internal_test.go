package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// slowWrite is what a write takes whose two fsyncs take 400 ms each.
const slowWrite = 800 * time.Millisecond

// writeSteadily opens sessions on a node, one after the other, until stop is called. stop
// gives how many it opened.
func (r *rig) writeSteadily(on string) (stop func() int) {
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	opened := 0
	writing.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if _, err := r.nodes[on].OpenSession(ctx, driver.Session{ID: driver.SessionID(fmt.Sprint(on, "-", time.Now(), i)), Pool: "ml"}); err == nil {
				opened++
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	return func() int {
		cancel()
		writing.Wait()
		return opened
	}
}

// staysUp looks, for a while, whether all nodes are up and have their leases.
func (r *rig) staysUp(within time.Duration) {
	r.Helper()
	for began := time.Now(); time.Since(began) < within; time.Sleep(20 * time.Millisecond) {
		for _, name := range r.names {
			n := r.nodes[name].Node
			if row := n.machine.Member(n.ID()); row.Status != fsm.StatusUp {
				r.Errorf("%s is %s after %s", name, row.Status, time.Since(began))
				return
			}
			if !n.Lease().Valid(n.membership.clock.Now()) {
				r.Errorf("%s has no lease after %s", name, time.Since(began))
				return
			}
		}
	}
}

func TestLeaderWithASlowDiskLetsAnotherLead(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		slow := r.leader()
		writer := r.others(slow)[0]
		time.Sleep(time.Second)
		disks[slow].slow(slowWrite)
		stop := r.writeSteadily(writer)
		began := time.Now()
		r.staysUp(5 * time.Second)
		if now := r.leader(); now == slow || now == "" {
			r.Errorf("the leader is %q", now)
		}
		if opened := stop(); opened < 100 {
			r.Errorf("%d sessions were opened in %s", opened, time.Since(began))
		}
		if o := r.nodes[slow].Overview(); o.DiskWrite < slowWrite {
			r.Errorf("its disk shows as %s", o.DiskWrite)
		}
		stop = r.writeSteadily(slow)
		for range 5 {
			r.staysUp(time.Second)
			if r.leader() == slow {
				r.Error("it leads again")
				break
			}
		}
		stop()
	})
}

func TestNobodyIsCalledDownWhenAllDisksAreSlow(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		leader := r.leader()
		time.Sleep(time.Second)
		for _, d := range disks {
			d.slow(slowWrite)
		}
		stop := r.writeSteadily(leader)
		r.staysUp(12 * time.Second)
		if opened := stop(); opened < 5 || r.leader() != leader {
			r.Errorf("%d sessions were opened, and %q leads", opened, r.leader())
		}
	})
}

func TestLeaderWhoseDiskLagsGivesWayOnlyToAFasterMajority(t *testing.T) {
	t.Parallel()
	const lagging, quick = 50 * time.Millisecond, time.Millisecond
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		first := r.leader()
		others := r.others(first)
		disks[first].slow(lagging)
		disks[others[0]].slow(lagging)
		disks[others[1]].slow(quick)
		defer r.writeSteadily(others[1])()
		r.staysUp(3 * time.Second)
		for range 4 { // as on a busy machine, where some writes are quick
			disks[first].slow(quick)
			r.staysUp(4 * lagging)
			disks[others[0]].slow(quick)
			disks[first].slow(lagging)
			r.staysUp(10 * lagging)
		}
		if r.leader() != first {
			r.Error("the leader gave way for nothing")
		}
		r.staysUp(2 * time.Second)
		if now := r.leader(); now == first || now == "" {
			r.Errorf("the leader is %q", now)
		}
	})
}

func TestSoleHostStartsOnADiskThatIsBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		place := newMemory()
		stallable(place).slow(5 * time.Second)
		n, err := Open(t.Context(), Config{openDisk: place.open})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
}
