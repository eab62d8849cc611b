package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	"github.com/snakepit-go/snakepit/internal/slow"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	"github.com/snakepit-go/snakepit/internal/fsm"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// ownedBy counts the sessions that a node was told it owns, by the callback.
func (n *rigNode) ownedBy() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.owned)
}

func TestSessionsOfADeadNodeAreSpreadOverTheOthers(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		leader := r.leader()
		victim, other := r.others(leader)[0], r.others(leader)[1]
		before := r.openMany(victim, 1200)
		began := time.Now()
		r.kill(victim)
		r.eventually(10*time.Second, "all are owned by the others", func() bool {
			return r.nodes[leader].ownedBy()+r.nodes[other].ownedBy() == len(before)
		})
		if took := time.Since(began); took < leaseTTL || took > leaseTTL+leaseGrace+renewEvery {
			r.Errorf("it took %s", took)
		}
		if n := r.nodes[other].ownedBy(); n < 500 || n > 700 {
			r.Errorf("%s has %d of them", other, n)
		}
		for _, s := range r.nodes[leader].Node.machine.Sessions() {
			if s.Epoch <= before[s.ID] {
				r.Errorf("%s has epoch %d after %d", s.ID, s.Epoch, before[s.ID])
			}
		}
	})
}

// openMany opens sessions, many at once, and gives the epoch of each.
func (r *rig) openMany(on string, count int) map[driver.SessionID]uint64 {
	r.Helper()
	const together = 16
	all := make([]driver.Session, count)
	var busy sync.WaitGroup
	for first := range together {
		busy.Go(func() {
			for i := first; i < count; i += together {
				all[i] = r.open(on, fmt.Sprint("s", i))
			}
		})
	}
	busy.Wait()
	epochs := map[driver.SessionID]uint64{}
	for _, s := range all {
		epochs[s.ID] = s.Epoch
	}
	return epochs
}

// TestFailoverTakesAsLongAsItSays measures, in the bubble's time, how long a session of a killed node has no owner.
// An election takes a random time, which each split vote prolongs. So only the median is held to the README's 2.2 s.
// The rest of a failover has a bound in every trial.
func TestFailoverTakesAsLongAsItSays(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for who, led := range map[string]bool{"a follower": false, "the leader": true} {
		var all []time.Duration
		for i := range failoverTrials(t) {
			inBubble(t, 3, func(r *rig) {
				took, election := r.failover(led, time.Duration(i)*17*time.Millisecond)
				if took-election > 1350*time.Millisecond {
					r.Errorf("%s: it took %s, of which %s were without a leader", who, took, election)
				}
				all = append(all, took)
			})
		}
		slices.Sort(all)
		median := all[len(all)/2]
		t.Logf("%s: min %s, p50 %s, p99 %s, max %s of %d", who, all[0], median, all[len(all)*99/100], all[len(all)-1], len(all))
		if median > 2200*time.Millisecond {
			t.Errorf("%s: the median is %s", who, median)
		}
	}
}

func failoverTrials(t *testing.T) int { t.Helper(); return number(t, "SNAKEPIT_TEST_FAILOVERS", 12) }

// failover kills a node that owns a session, and waits until another owns it. election is the time until the last leader began.
func (r *rig) failover(led bool, after time.Duration) (took, election time.Duration) {
	r.voters(3)
	victim := r.leader()
	if !led {
		victim = r.others(victim)[0]
	}
	r.open(victim, "a")
	time.Sleep(after)
	began := time.Now()
	r.kill(victim)
	var heir *rigNode
	r.eventually(30*time.Second, "another owns it", func() bool {
		if r.leader() == "" {
			election = time.Since(began)
		}
		for _, name := range r.others(victim) {
			if heir = r.nodes[name]; heir.ownedBy() == 1 {
				return true
			}
		}
		return false
	})
	heir.mu.Lock()
	defer heir.mu.Unlock()
	return heir.told.Sub(began), election
}

func TestNodeOnTheSameMachineComesFirst(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 4, func(r *rig) {
		r.nodes["n2"].machine, r.nodes["n4"].machine = "m", "m"
	}, func(r *rig) {
		for i := range 20 {
			r.open("n2", fmt.Sprint(i))
		}
		r.kill("n2")
		r.eventually(5*time.Second, "its neighbour has all", func() bool { return r.nodes["n4"].ownedBy() == 20 })
	})
}

func TestSessionsWithoutAPlaceWaitForOne(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.others(r.leader())[0]
		ctx, cancel := soon()
		defer cancel()
		s, err := r.nodes[victim].OpenSession(ctx, driver.Session{ID: "a", Pool: "rare"})
		if err != nil {
			r.Fatal(err)
		}
		r.kill(victim)
		time.Sleep(10 * time.Second)
		owner, epoch, err := r.nodes[r.leader()].Owner(r.Context(), "a")
		if err != nil || epoch != s.Epoch {
			r.Errorf("it's at %+v (%v)", owner, err)
		}
	})
}

// TestNodeThatWasCutOffOwnsNothingOld cuts a node off for longer than its lease.
func TestNodeThatWasCutOffOwnsNothingOld(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.others(r.leader())[0]
		node := r.nodes[victim]
		s := r.open(victim, "a")
		was := node.Lease().Incarnation
		r.net.isolate(victim, r.names, true)
		r.eventually(2*time.Second, "it knows that its lease has ended", func() bool { return !node.Lease().Valid(node.membership.clock.Now()) })
		_, err := node.OpenSession(r.Context(), driver.Session{ID: "b"})
		wantReason(r, err, errdefs.Fenced)
		time.Sleep(3 * time.Second)
		r.net.isolate(victim, r.names, false)
		r.eventually(3*time.Second, "it has a lease again", func() bool { return node.Lease().Valid(node.membership.clock.Now()) })
		if now := node.Lease().Incarnation; now <= was {
			r.Errorf("incarnation %d after %d", now, was)
		}
		ctx, cancel := soon()
		defer cancel()
		_, err = node.SetState(ctx, "a", s.Epoch, driver.StateChange{Key: "k"})
		wantReason(r, err, errdefs.Fenced)
		_, err = node.BindSession(ctx, "a", "w", s.Epoch)
		wantReason(r, err, errdefs.Conflict)
		wantReason(r, node.CloseSession(ctx, "a", true), "")
		r.eventually(time.Second, "the host was told", func() bool { return node.ownedBy() == 0 })
		node.mu.Lock()
		defer node.mu.Unlock()
		given := slices.Index(node.leases, Lease{})
		if given < 1 || node.leases[given-1].Incarnation != was || node.leases[len(node.leases)-1].Incarnation <= was {
			r.Errorf("the host was told of %v", node.leases)
		}
	})
}

func TestShortCutLeavesTheLeaseAndTheSessions(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.others(r.leader())[0]
		s, was := r.open(victim, "a"), r.nodes[victim].Lease().Incarnation
		for range 10 {
			r.net.isolate(victim, r.names, true)
			time.Sleep(400 * time.Millisecond)
			r.net.isolate(victim, r.names, false)
			time.Sleep(2 * time.Second)
		}
		owner, epoch, err := r.nodes[victim].Owner(r.Context(), "a")
		if err != nil || epoch != s.Epoch || owner.Incarnation != was || r.nodes[victim].Lease().Incarnation != was {
			r.Errorf("%+v at epoch %d (%v)", owner, epoch, err)
		}
	})
}

func TestPlannedEndGivesSessionsAwayAtOnce(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		for _, victim := range []string{r.leader(), r.others(r.leader())[0]} {
			r.open(victim, "of-"+victim)
			began := time.Now()
			if err := r.nodes[victim].Close(); err != nil {
				r.Fatal(err)
			}
			r.nodes[victim].Node = nil
			r.eventually(time.Second, "another owns it", func() bool {
				owner, _, err := r.nodes[r.others(victim)[0]].Owner(r.Context(), driver.SessionID("of-"+victim))
				return err == nil && r.nodes[r.others(victim)[0]].Node.machine.Member(owner.Node).Serves()
			})
			if took := time.Since(began); took > 300*time.Millisecond {
				r.Errorf("%s: it took %s", victim, took)
			}
			r.start(victim)
		}
	})
}

func TestNodeThatRestartsAtOnceWaitsForItsOldLease(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		for _, victim := range []string{r.others(r.leader())[0], r.leader()} {
			s := r.open(victim, "of-"+victim)
			r.kill(victim)
			r.start(victim)
			r.eventually(5*time.Second, "the session has an owner", func() bool {
				owner, epoch, err := r.nodes[victim].Owner(r.Context(), s.ID)
				return err == nil && epoch > s.Epoch && r.nodes[victim].Node.machine.Member(owner.Node).Incarnation == owner.Incarnation
			})
		}
	})
}

func TestSoleMembersLeaseHasNoEndUntilAnotherJoins(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		r.eventually(time.Second, "it's for ever", func() bool { return r.nodes["n1"].Lease().Deadline == Forever })
		r.add("n2")
		r.start("n2")
		if l := r.nodes["n1"].Lease(); l.Deadline == Forever {
			r.Errorf("there are two, and the lease is %+v", l)
		}
		ctx, cancel := soon()
		defer cancel()
		if err := r.nodes["n2"].Leave(ctx); err != nil {
			r.Fatal(err)
		}
		r.nodes["n2"].Node = nil
		r.eventually(time.Second, "it's for ever again", func() bool { return r.nodes["n1"].Lease().Deadline == Forever })
	})
}

// TestLossOfALeaderEndsNoOtherLease is why leaders are missed after 300 ms. A tenth of such losses
// then let the lease of a healthy node run out, and with 400 ms a third.
//
// Raft's timeouts are random and take no seed, so a fixed number of trials would fail by chance.
// This is Wald's sequential test: trials go on until the evidence decides between the two shares.
// An ended lease weighs four times as much as a kept one. The bounds let a tenth fail in fewer
// than one of a million runs, and a third pass in fewer than one of a hundred.
func TestLossOfALeaderEndsNoOtherLease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const weightOfEnded, passesAt, failsAt = 4, -16, 60
	kept, ended, evidence := 0, 0, 0
	for evidence > passesAt && evidence < failsAt && !t.Failed() {
		if lossOfALeaderEndsALease(t) {
			ended++
		} else {
			kept++
		}
		evidence = weightOfEnded*ended - kept
	}
	t.Logf("in %d of %d trials a healthy node's lease ended", ended, ended+kept)
	if evidence >= failsAt {
		t.Error("that is nearer to a third of them than to a tenth")
	}
}

func lossOfALeaderEndsALease(t *testing.T) bool {
	t.Helper()
	hasEnded := false
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.leader()
		r.kill(victim)
		for range 300 {
			for _, name := range r.others(victim) {
				if n := r.nodes[name]; !n.Lease().Valid(n.membership.clock.Now()) {
					hasEnded = true
					return
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
	return hasEnded
}

func TestWritesOnAnyNodeSurviveTheLossOfTheLeader(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.leader()
		writer := r.nodes[r.others(victim)[0]]
		result := make(chan error, 50)
		for i := range 50 {
			go func() {
				ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
				defer cancel()
				time.Sleep(time.Duration(i) * 5 * time.Millisecond)
				_, err := writer.ClaimProcess(ctx, driver.ProcessRecord{Worker: driver.WorkerID(fmt.Sprint("w", i)), Pool: "ml", Node: "x"})
				result <- err
			}()
		}
		time.Sleep(120 * time.Millisecond)
		r.kill(victim)
		for range 50 {
			if err := <-result; err != nil {
				r.Error(err)
			}
		}
		if all, err := writer.Processes(r.Context()); err != nil || len(all) != 50 {
			r.Errorf("%d are recorded (%v)", len(all), err)
		}
	})
}

func TestWithoutAMajorityWritesFailSoonAndComeBack(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		r.open("n1", "a")
		r.kill("n2")
		r.kill("n3")
		r.eventually(3*time.Second, "the lease has ended", func() bool { n := r.nodes["n1"]; return !n.Lease().Valid(n.membership.clock.Now()) })
		began := time.Now()
		_, err := r.nodes["n1"].ClaimProcess(r.Context(), driver.ProcessRecord{Worker: "w", Pool: "ml", Node: "x"})
		wantReason(r, err, errdefs.NoQuorum)
		if took := time.Since(began); took > holdWait+100*time.Millisecond {
			r.Errorf("it took %s", took)
		}
		if _, err := r.nodes["n1"].Session(r.Context(), "a"); err != nil {
			r.Errorf("a local read: %v", err)
		}
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		wantReason(r, r.nodes["n1"].Consistent(ctx), errdefs.Deadline)
		r.startTogether()
		r.open("n1", "b")
	})
}

func TestConsistentReadShowsWhatAnotherNodeWrote(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		r.net.slow(20 * time.Millisecond)
		names := slices.Sorted(maps.Keys(r.nodes))
		for i := range 30 {
			on, from := names[i%3], names[(i+1)%3]
			id := driver.SessionID(fmt.Sprint(i))
			r.open(on, string(id))
			ctx, cancel := soon()
			if err := r.nodes[from].Consistent(ctx); err != nil {
				r.Fatal(err)
			}
			if _, err := r.nodes[from].Session(ctx, id); err != nil {
				r.Errorf("%s doesn't see what %s wrote: %v", from, on, err)
			}
			cancel()
		}
	})
}

func TestStateIsComparedFencedAndBounded(t *testing.T) {
	t.Parallel()
	n := openNode(t, t.TempDir())
	s, err := n.OpenSession(t.Context(), sampleSession("a"))
	if err != nil {
		t.Fatal(err)
	}
	set := func(epoch uint64, changes ...driver.StateChange) (uint64, error) {
		return n.SetState(t.Context(), "a", epoch, changes...)
	}
	first, err := set(s.Epoch, driver.StateChange{Key: "k", Value: []byte("1"), Compare: true}, driver.StateChange{Key: "empty"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = set(s.Epoch, driver.StateChange{Key: "k", Value: []byte("2"), Compare: true})
	wantReason(t, err, errdefs.Conflict)
	_, err = set(s.Epoch+1, driver.StateChange{Key: "k"})
	wantReason(t, err, errdefs.Fenced)
	if _, err = set(s.Epoch, driver.StateChange{Key: "k", Value: []byte("2"), Compare: true, Expected: first}); err != nil {
		t.Error(err)
	}
	many := make([]driver.StateChange, 0, 64)
	for i := range 64 {
		many = append(many, driver.StateChange{Key: fmt.Sprint(i), Value: make([]byte, 900)})
	}
	_, err = set(s.Epoch, many...)
	wantReason(t, err, errdefs.PayloadTooLarge)
	_, err = set(s.Epoch, driver.StateChange{Key: "k", Value: make([]byte, 4<<10+1)})
	wantReason(t, err, errdefs.PayloadTooLarge)
	if _, err = set(s.Epoch, driver.StateChange{Key: "empty", Delete: true}); err != nil {
		t.Error(err)
	}
	values, err := n.State(t.Context(), "a")
	if err != nil || len(values) != 1 || string(values["k"].Bytes) != "2" || values["k"].Version <= first {
		t.Errorf("state %v (%v)", values, err)
	}
	_, err = n.State(t.Context(), "b")
	wantReason(t, err, errdefs.SessionNotFound)
	if err := n.Consistent(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSessionIsMovedByItsOwner(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		s := r.open("n1", "a")
		ctx, cancel := soon()
		defer cancel()
		version, err := r.nodes["n1"].SetState(ctx, "a", s.Epoch, driver.StateChange{Key: "k", Value: []byte("v")})
		if err != nil {
			r.Fatal(err)
		}
		to := driver.Owner{Node: r.nodes["n2"].ID(), Incarnation: r.nodes["n2"].Lease().Incarnation}
		moved, err := r.nodes["n1"].MoveSession(ctx, "a", s.Epoch, to)
		if err != nil || moved.Epoch <= s.Epoch {
			r.Fatalf("%+v (%v)", moved, err)
		}
		r.eventually(time.Second, "n2 was told", func() bool { return r.nodes["n2"].ownedBy() == 1 && r.nodes["n1"].ownedBy() == 0 })
		values, err := r.nodes["n2"].State(ctx, "a")
		if err != nil || values["k"].Version != version {
			r.Errorf("state %v (%v)", values, err)
		}
		_, err = r.nodes["n1"].MoveSession(ctx, "a", s.Epoch, to)
		if !errors.Is(err, errdefs.ErrConflict) {
			r.Errorf("it was moved twice: %v", err)
		}
	})
}

// TestLeaderThatIsAloneGrantsAndReadsNothing asks one that doesn't know yet that a
// majority can't hear it.
func TestLeaderThatIsAloneGrantsAndReadsNothing(t *testing.T) {
	t.Parallel()
	for name, ask := range map[string]func(ctx context.Context, l *leader.Leader, other *membership) error{
		"a read": func(ctx context.Context, l *leader.Leader, _ *membership) error {
			_, err := l.ReadIndex(ctx)
			return err
		},
		"a lease": func(ctx context.Context, l *leader.Leader, other *membership) error {
			_, err := l.Renew(ctx, &snakepitv1.RenewRequest{Id: other.n.ID(), Incarnation: other.incarnation(), Nonce: other.nonce})
			return err
		},
	} {
		inBubble(t, 3, func(r *rig) {
			r.voters(3)
			leader := r.leader()
			l := r.nodes[leader].membership.leading.Load()
			ctx, cancel := soon()
			defer cancel()
			if err := ask(ctx, l, r.nodes[r.others(leader)[0]].membership); err != nil {
				r.Errorf("%s is refused: %v", name, err)
			}
			r.net.isolate(leader, r.names, true)
			time.Sleep(10 * time.Millisecond) // Raft counts an answer to an earlier heartbeat that is on its way
			if err := ask(ctx, l, r.nodes[r.others(leader)[0]].membership); !errors.Is(err, errdefs.ErrNotLeader) {
				r.Errorf("%s is granted (%v)", name, err)
			}
			r.net.isolate(leader, r.names, false)
		})
	}
}

// TestVerificationBeginsAfterWhoeverAsked has many ask while an answer is on its way.
func TestVerificationBeginsAfterWhoeverAsked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int64
		v := newVerifier(func(context.Context) error { asked.Add(1); time.Sleep(time.Second); return nil })
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { v.run(ctx) })
		began := time.Now()
		for i := range 100 {
			running.Go(func() {
				time.Sleep(time.Duration(min(i, 1)) * 500 * time.Millisecond)
				if err := v.leads(ctx); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); i > 0 && took < 2*time.Second {
					t.Errorf("it was answered after %s, by what was asked before", took)
				}
			})
		}
		time.Sleep(3 * time.Second)
		if n := asked.Load(); n != 2 {
			t.Errorf("Raft was asked %d times", n)
		}
		cancel()
		running.Wait()
	})
}

// TestLeadersOwnFormerStartKeepsItsSessionsForItsLease restarts the only voter, which
// leads again before its former lease has ended: whatever holds that may still act.
func TestLeadersOwnFormerStartKeepsItsSessionsForItsLease(t *testing.T) {
	t.Parallel()
	inBubble(t, 2, func(r *rig) {
		r.open("n1", "a")
		time.Sleep(time.Second)
		lease, clock := r.nodes["n1"].Lease(), r.nodes["n1"].membership.clock
		r.kill("n1")
		r.nodes["n1"].room = 0
		r.start("n1")
		if !lease.Valid(clock.Now()) {
			r.Fatal("it took longer than the lease: this proves nothing")
		}
		r.eventually(5*time.Second, "n2 owns it", func() bool { return r.nodes["n2"].ownedBy() == 1 })
		if lease.Valid(clock.Now()) {
			r.Error("n2 owns it while the lease of n1's former start lasts")
		}
	})
}

func TestNodeThatDrainsKeepsItsSessionsAndGetsNone(t *testing.T) {
	t.Parallel()
	inBubble(t, 4, func(r *rig) {
		r.voters(3)
		victim, drained := r.others(r.leader())[0], r.others(r.leader())[1]
		kept := r.open(drained, "kept")
		r.nodes[drained].SetDraining(true)
		status := func() fsm.Status { return r.nodes[drained].Node.machine.Member(r.nodes[drained].ID()).Status }
		r.eventually(time.Second, "it's known", func() bool { return status() == fsm.StatusDraining })
		_, err := r.nodes[drained].OpenSession(r.Context(), driver.Session{ID: "new", Pool: "ml"})
		wantReason(r, err, errdefs.Fenced)
		for i := range 30 {
			r.open(victim, fmt.Sprint(i))
		}
		r.kill(victim)
		r.eventually(5*time.Second, "the others have them", func() bool { return r.nodes[r.leader()].Overview().orphaned() == 0 })
		if n := r.nodes[drained].ownedBy(); n != 1 {
			r.Errorf("it owns %d", n)
		}
		if _, err := r.nodes[drained].SetState(r.Context(), "kept", kept.Epoch, driver.StateChange{Key: "k"}); err != nil {
			r.Error(err)
		}
		r.nodes[drained].SetDraining(false)
		r.eventually(time.Second, "it's up again", func() bool { return status() == fsm.StatusUp })
	})
}

// orphaned counts the sessions of nodes that aren't up.
func (o Overview) orphaned() uint64 {
	lost := uint64(0)
	for _, m := range o.Members {
		if !m.Serves() {
			lost += m.Sessions
		}
	}
	return lost
}

func TestNodesReachEachOthersServices(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 2)
		defer r.closeAll()
		for _, name := range r.names {
			cfg := r.config(name)
			cfg.Transport.Services = func(s grpc.ServiceRegistrar) { healthpb.RegisterHealthServer(s, health.NewServer()) }
			n, err := Open(r.Context(), cfg)
			if err != nil {
				r.Fatal(err)
			}
			r.nodes[name].Node = n
		}
		ctx, cancel := soon()
		defer cancel()
		conn, err := r.nodes["n1"].Dial(ctx, r.nodes["n2"].ID())
		if err != nil {
			r.Fatal(err)
		}
		if _, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}); err != nil {
			r.Error(err)
		}
		if at := r.nodes["n1"].NodeAt("n2:1"); at != r.nodes["n2"].ID() {
			r.Errorf("at n2:1 is %q", at)
		}
		_, err = r.nodes["n1"].Dial(ctx, "nobody")
		wantReason(r, err, errdefs.HostUnreachable)
	})
}

// TestLeaderWhoseDiskFailsGivesWay closes the log's file under a leader.
func TestLeaderWhoseDiskFailsGivesWay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	inPreparedBubble(t, 3, func(r *rig) {
		for _, name := range r.names {
			r.nodes[name].memory, r.nodes[name].dir = nil, filepath.Join(dir, name)
		}
	}, func(r *rig) {
		r.voters(3)
		leader := r.leader()
		failing, writer := r.nodes[leader].Node, r.others(leader)[0]
		r.open(leader, "a")
		if err := failing.disk.bolt.bolt.Close(); err != nil {
			r.Fatal(err)
		}
		r.nodes[leader].Node = nil
		r.open(writer, "b")
		<-failing.Done()
		wantReason(r, failing.Err(), errdefs.Internal)
		r.eventually(5*time.Second, "its session has another owner", func() bool {
			owner, _, err := r.nodes[writer].Owner(r.Context(), "a")
			return err == nil && owner.Node != failing.ID()
		})
		r.start(leader)
		r.open(leader, "c")
	})
}

func TestOneNodeOnTheMachineOfALostOneIsItsHeir(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 5, func(r *rig) {
		for _, name := range []string{"n2", "n4", "n5"} {
			r.nodes[name].machine = "m"
		}
	}, func(r *rig) {
		lost := r.nodes["n2"]
		for i := range 20 {
			s := r.open("n2", fmt.Sprint(i))
			if i > 0 {
				_, err := lost.BindSession(r.Context(), s.ID, driver.WorkerID(fmt.Sprint("w", i%3)), s.Epoch)
				if err != nil {
					r.Fatal(err)
				}
			}
		}
		from, _ := lost.Self()
		r.kill("n2")
		var heir *rigNode
		r.eventually(5*time.Second, "one neighbour has all", func() bool {
			for _, name := range []string{"n4", "n5"} {
				if heir = r.nodes[name]; heir.ownedBy() == 20 {
					return true
				}
			}
			return false
		})
		self, _ := heir.Self()
		moved := heir.Moved(from)
		if len(moved) != 19 {
			r.Errorf("%d sessions lived there: %+v", len(moved), moved)
		}
		for _, m := range moved {
			if l := heir.Left(m.ID); m.Owner != self || l != (driver.Left{Owner: from, Home: m.Home}) || m.Home == "" {
				r.Errorf("%+v, which left %+v", m, l)
			}
		}
		first := moved[0]
		_, epoch, _ := heir.Owner(r.Context(), first.ID)
		if _, err := heir.BindSession(r.Context(), first.ID, "here", epoch); err != nil {
			r.Fatal(err)
		}
		if l := heir.Left(first.ID); l != (driver.Left{}) || len(heir.Moved(from)) != 19 {
			r.Errorf("with a home of its own it has left %+v", l)
		}
		_, epoch, _ = heir.Owner(r.Context(), moved[1].ID)
		if _, err := heir.MoveSession(r.Context(), moved[1].ID, epoch, self); err != nil {
			r.Fatal(err)
		}
		if l := heir.Left(moved[1].ID); l != (driver.Left{}) {
			r.Errorf("one that was moved on purpose since has left %+v", l)
		}
	})
}

// TestNodeThatIsBackBeforeItsLeaseEndsGetsItsSessionsBack: nobody else gets them before that.
func TestNodeThatIsBackBeforeItsLeaseEndsGetsItsSessionsBack(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.others(r.leader())[0]
		node := r.nodes[victim]
		s := r.open(victim, "a")
		s, err := node.BindSession(r.Context(), s.ID, "w", s.Epoch)
		if err != nil {
			r.Fatal(err)
		}
		was, _ := node.Self()
		node.gone = func(driver.Process) bool { return true }
		began := time.Now()
		r.kill(victim)
		r.start(victim)
		r.eventually(5*time.Second, "it owns its session", func() bool { return node.ownedBy() == 1 })
		if took := time.Since(began); took > leaseTTL {
			r.Errorf("it took %s", took)
		}
		self, _ := node.Self()
		owner, epoch, err := node.Owner(r.Context(), "a")
		if err != nil || owner != self || epoch <= s.Epoch || node.Left("a") != (driver.Left{Owner: was, Home: "w"}) {
			r.Errorf("it's %+v's under %d (%v), and lived with %+v", owner, epoch, err, node.Left("a"))
		}
	})
}

// TestNobodyGetsTheSessionsOfANodeThatIsBackBeforeItsLeaseHasEnded: its last start's workers
// may run their calls until then.
func TestNobodyGetsTheSessionsOfANodeThatIsBackBeforeItsLeaseHasEnded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for range 10 {
		inBubble(t, 3, func(r *rig) {
			r.voters(3)
			victim := r.others(r.leader())[0]
			node := r.nodes[victim]
			r.open(victim, "a")
			node.gone = func(driver.Process) bool { return true }
			ends := node.Lease().Deadline
			clock := node.membership.clock
			r.kill(victim)
			node.room = 0
			r.start(victim)
			r.eventually(5*time.Second, "another has it", func() bool {
				owner, _, err := r.nodes[r.leader()].Owner(r.Context(), "a")
				return err == nil && owner.Node != node.ID()
			})
			if now := clock.Now(); now < ends {
				r.Errorf("it's another's %s before the lease's end", ends-now)
			}
		})
	}
}

// TestStartThatFollowsAnotherThanTheLastIsRefused: it has a copy of the directory.
func TestStartThatFollowsAnotherThanTheLastIsRefused(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.others(r.leader())[0]
		node := r.nodes[victim]
		before := node.disk.currentIdentity().Start
		node.gone = func(driver.Process) bool { return true }
		r.kill(victim)
		node.memory.identity.Start.Nonce = "an older one"
		began := time.Now()
		r.start(victim)
		if took := time.Since(began); took < leaseTTL {
			r.Errorf("it was let in after %s", took)
		}
		if now := node.disk.currentIdentity().Start; now.Nonce == before.Nonce || now.Nonce == "an older one" {
			r.Errorf("its start is %+v", now)
		}
	})
}
