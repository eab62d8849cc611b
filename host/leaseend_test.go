package host_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// wantEnd checks how a call has ended, now that nothing else happens.
func (n *nodes) wantEnd(what string, ended <-chan error, reason errdefs.Reason, mayHaveRun bool) {
	n.Helper()
	synctest.Wait()
	select {
	case err := <-ended:
		if errdefs.ReasonOf(err) != reason || errdefs.MayHaveRun(err) != mayHaveRun {
			n.Errorf("%s: %v (may have run: %t), want %s (%t)", what, err, errdefs.MayHaveRun(err), reason, mayHaveRun)
		}
	default:
		n.Errorf("%s goes on", what)
	}
}

func TestCallsOfSessionsEndWhenOtherNodesMayOwnThem(t *testing.T) {
	bubbleOf(t, 2, patient, func(n *nodes) {
		n1 := n.rigs["n1"]
		n.opened("s", "n1")
		start := func(r driver.Request) <-chan error { return n1.start(n.Context(), r) }
		running := start(driver.Request{Tool: "busy", Session: "s"})
		synctest.Wait()
		waiting := start(driver.Request{Tool: "echo", Session: "s"})
		knowsOthers := start(driver.Request{Tool: "echo", Session: "s", OtherNodes: true})
		n1.must(driver.Request{Tool: "echo", Session: "mine", Availability: driver.AvailabilityLocal})
		local := start(driver.Request{Tool: "busy", Session: "mine"})
		synctest.Wait()
		queued := start(driver.Request{Tool: "echo", Session: "t", OtherNodes: true}) // both workers are busy
		anybody := start(driver.Request{Tool: "echo"})
		synctest.Wait()

		n.members["n1"].SetLease(false)
		n1.Peer().LeaseEnded()
		n.wantEnd("the call that runs", running, errdefs.Fenced, true)
		n.wantEnd("a call that waits for its turn, and can be made elsewhere", knowsOthers, errdefs.Fenced, false)
		began := time.Now()
		n.wantError("a call that waits for its turn", <-waiting, errdefs.NoQuorum)
		if waited := time.Since(began); waited < 2*time.Second || waited > 3*time.Second {
			n.Errorf("without a majority it was given up after %s", waited)
		}
		for what, ended := range map[string]<-chan error{"a local session's call": local, "a call without a session": anybody} {
			if err := <-ended; err != nil {
				n.Errorf("%s: %v", what, err)
			}
		}
		if err := <-queued; errdefs.MayHaveRun(err) {
			n.Errorf("a call that waited for a worker: %v", err)
		}
	})
}

func (n *nodes) wantError(what string, err error, reason errdefs.Reason) {
	n.Helper()
	if errdefs.ReasonOf(err) != reason || errdefs.MayHaveRun(err) {
		n.Errorf("%s: %v (may have run: %t), want %s, and that it hasn't run", what, err, errdefs.MayHaveRun(err), reason)
	}
}

func TestLeaseThatIsBackInTimeEndsNoCall(t *testing.T) {
	bubbleOf(t, 2, patient, func(n *nodes) {
		n1 := n.rigs["n1"]
		n.opened("s", "n1")
		first := n1.start(n.Context(), driver.Request{Tool: "busy", Session: "s"})
		synctest.Wait()
		n.members["n1"].SetLease(false)
		n.members["n1"].SetLease(true)
		n1.Peer().LeaseEnded() // it comes too late
		if err := <-first; err != nil {
			n.Errorf("the call failed: %v", err)
		}
		for range 2 { // each lease has an end of its own
			call := n1.start(n.Context(), driver.Request{Tool: "busy", Session: "s"})
			synctest.Wait()
			n.members["n1"].SetLease(false)
			n1.Peer().LeaseEnded()
			n.wantEnd("a call that runs", call, errdefs.Fenced, true)
			n.members["n1"].SetLease(true)
		}
	})
}

func TestNodeWithoutALeaseSendsCallersThatKnowOthersAwayAtOnce(t *testing.T) {
	bubbleOf(t, 2, patient, func(n *nodes) {
		n1 := n.rigs["n1"]
		n.opened("s", "n1")
		n.members["n1"].SetLease(false)
		call := driver.Request{Tool: "echo", Session: "s", OtherNodes: true}
		n.wantEnd("a call at the lease's end", n1.start(n.Context(), call), errdefs.Fenced, false)
		n1.Peer().LeaseEnded()
		time.Sleep(2 * time.Second)
		n.wantEnd("a call after two seconds without a majority", n1.start(n.Context(), call), errdefs.NoQuorum, false)
	})
}

func TestCallsWithoutASessionGetWorkersThatGoOn(t *testing.T) {
	bubbleOfOwners(t, 2, patient, func(n *owners) {
		n1 := n.rigs["n1"]
		n1.must(driver.Request{Tool: "echo", Session: "s", Affinity: driver.AffinityStrictQueue}) // pins its home
		n.members["n1"].SetLease(false)
		n1.Peer().LeaseEnded()
		before := n1.Workers("")
		for range 4 {
			n1.must(driver.Request{Tool: "echo"})
		}
		idle := 0
		for i, w := range n1.Workers("") {
			if w.Calls == before[i].Calls {
				idle++
			}
		}
		if idle != 1 {
			n.Errorf("%d workers got no call, and one is frozen", idle)
		}
		busy := n1.start(n.Context(), driver.Request{Tool: "busy"})
		synctest.Wait()
		n.wantEnd("a call that would have to wait, and can be made elsewhere",
			n1.start(n.Context(), driver.Request{Tool: "echo", OtherNodes: true}), errdefs.Fenced, false)
		waiting := n1.start(n.Context(), driver.Request{Tool: "echo"})
		synctest.Wait()
		n.members["n1"].SetLease(true)
		n1.Peer().LeaseReturned()
		synctest.Wait()
		select {
		case err := <-waiting:
			if err != nil {
				n.Error(err)
			}
		default:
			n.Error("a call waits although a worker is free again")
		}
		if err := <-busy; err != nil {
			n.Error(err)
		}
	})
}
