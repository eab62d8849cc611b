package cluster

import (
	"bytes"
	"context"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stalling is a log on a disk that may hang, or be slow.
type stalling struct {
	logStore

	mu    sync.Mutex // guards all below
	open  chan struct{}
	write time.Duration // what each write takes
}

func stallable(m *memory) *stalling {
	s := &stalling{logStore: m.logs, open: make(chan struct{})}
	close(s.open)
	m.logs = s
	return s
}

func (s *stalling) stall() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = make(chan struct{})
}

func (s *stalling) goOn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.open)
}

func (s *stalling) wait() {
	s.mu.Lock()
	open, write := s.open, s.write
	s.mu.Unlock()
	<-open
	time.Sleep(write)
}

// slow makes each write take so long.
func (s *stalling) slow(write time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write = write
}

func (s *stalling) StoreLogs(l []*raft.Log) error      { s.wait(); return s.logStore.StoreLogs(l) }
func (s *stalling) StoreLog(l *raft.Log) error         { s.wait(); return s.logStore.StoreLog(l) }
func (s *stalling) Set(k, v []byte) error              { s.wait(); return s.logStore.Set(k, v) }
func (s *stalling) SetUint64(k []byte, v uint64) error { s.wait(); return s.logStore.SetUint64(k, v) }

// inStallableBubble runs three nodes in a bubble, each on a disk of its own that may hang.
func inStallableBubble(t *testing.T, test func(r *rig, disks map[string]*stalling)) {
	t.Helper()
	disks := map[string]*stalling{}
	inPreparedBubble(t, 3, func(r *rig) {
		for _, name := range r.names {
			disks[name] = stallable(r.nodes[name].memory)
		}
	}, func(r *rig) { test(r, disks) })
}

// TestLeaderWhoseDiskHangsGivesWayAndComesBack is there since raft sends and
// answers heartbeats off the disk's path, so that such a leader would stay one for ever.
func TestLeaderWhoseDiskHangsGivesWayAndComesBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		hung := r.leader()
		node, writer := r.nodes[hung], r.nodes[r.others(hung)[0]]
		r.open(hung, "a")
		disks[hung].stall()
		began := time.Now()
		r.eventually(10*time.Second, "another writes", func() bool {
			ctx, cancel := soon()
			defer cancel()
			_, err := writer.ClaimProcess(ctx, driver.ProcessRecord{Worker: "w", Pool: "ml", Node: "x"})
			return err == nil
		})
		if took := time.Since(began); took > diskWait+3*heartbeat+holdWait {
			r.Errorf("it took %s", took)
		}
		if o := node.Overview(); o.DiskHangs < diskWait || o.DiskHangs > time.Since(began) {
			r.Errorf("the hung disk shows as %+v", o)
		}
		r.eventually(5*time.Second, "its session has another owner", func() bool {
			owner, _, err := writer.Owner(r.Context(), "a")
			return err == nil && owner.Node != node.ID()
		})
		if node.Lease().Valid(node.membership.clock.Now()) {
			r.Error("its lease lasts")
		}
		time.Sleep(time.Minute)
		disks[hung].goOn()
		r.eventually(5*time.Second, "it has a lease again", func() bool { return node.Lease().Valid(node.membership.clock.Now()) })
		if o := node.Overview(); o.DiskHangs != 0 || o.Leader == node.ID() {
			r.Errorf("it sees %+v", o)
		}
		r.open(hung, "b")
	})
}

func TestFollowerWhoseDiskHangsHoldsNobodyUp(t *testing.T) {
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		leader := r.leader()
		hung := r.others(leader)[0]
		r.open(hung, "a")
		disks[hung].stall()
		for range 20 {
			began := time.Now()
			r.open(leader, began.String())
			if took := time.Since(began); took > 100*time.Millisecond {
				r.Errorf("it took %s", took)
			}
			time.Sleep(200 * time.Millisecond)
		}
		if r.leader() != leader {
			r.Error("the leadership moved")
		}
		if owner, _, err := r.nodes[leader].Owner(r.Context(), "a"); err != nil || owner.Node == r.nodes[hung].ID() {
			r.Errorf("its session is still its own, which can't write: %v, %v", owner, err)
		}
		disks[hung].goOn()
		node := r.nodes[hung]
		r.eventually(5*time.Second, "it has a lease again", func() bool { return node.Lease().Valid(node.membership.clock.Now()) })
		r.open(hung, "later")
	})
}

func TestLeaderWhoseMajorityCannotAppendStepsDown(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		leader := r.leader()
		node, others := r.nodes[leader], r.others(leader)
		r.kill(others[0])
		disk, term := disks[others[1]], node.Overview().Term
		disk.slow(3 * time.Second)
		r.open(leader, "slow")
		time.Sleep(20 * time.Second)
		disk.slow(0)
		time.Sleep(10 * time.Second)
		if node.Overview().Term != term || node.LeaseLeft() == 0 {
			r.Error("a follower that is only slow has cost the leadership or the lease")
		}
		disk.stall()
		for _, want := range []errdefs.Reason{errdefs.OutcomeUnknown, errdefs.NoQuorum} {
			ctx, cancel := context.WithTimeout(r.Context(), 7*time.Second)
			_, err := node.ClaimProcess(ctx, driver.ProcessRecord{Worker: "w", Pool: "ml", Node: "x"})
			cancel()
			if errdefs.ReasonOf(err) != want {
				r.Errorf("a write gives %v, want %s", err, want)
			}
		}
		if node.LeaseLeft() > 0 {
			r.Error("the lease lasts")
		}
		disk.goOn()
		r.eventually(10*time.Second, "it has a lease again", func() bool { return node.LeaseLeft() > 0 })
		r.open(leader, "later")
	})
}

func TestFollowerThatWasOnlyAwayCountsAtOnce(t *testing.T) {
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		leader := r.leader()
		node, others := r.nodes[leader], r.others(leader)
		term := node.Overview().Term
		r.net.isolate(others[0], r.names, true)
		r.open(leader, "a")
		time.Sleep(7 * time.Second)
		disks[others[0]].slow(600 * time.Millisecond)
		r.net.isolate(others[0], r.names, false)
		r.eventually(10*time.Second, "the leader reaches it", func() bool { return r.nodes[others[0]].Overview().Leader != "" })
		time.Sleep(250 * time.Millisecond)
		r.kill(others[1])
		time.Sleep(15 * time.Second)
		if node.Overview().Term != term || node.LeaseLeft() == 0 {
			r.Error("the leadership or the lease was lost")
		}
	})
}

func TestFollowerWithALeaseKnowsThatItIsBehind(t *testing.T) {
	t.Parallel()
	inStallableBubble(t, func(r *rig, disks map[string]*stalling) {
		r.voters(3)
		leader := r.leader()
		slow := r.others(leader)[0]
		isBehind := func() bool { return r.nodes[slow].Behind() }
		disks[slow].slow(900 * time.Millisecond)
		for i := range 600 {
			r.open(leader, strconv.Itoa(i))
		}
		r.eventually(4*time.Second, "it's behind", isBehind)
		if r.nodes[r.others(leader)[1]].Behind() {
			r.Error("so is a node that keeps up")
		}
		disks[slow].slow(0)
		r.eventually(2*time.Second, "it has caught up", func() bool { return !isBehind() })
	})
}

// A leader that gives up to leave, since its disk was slow, goes on to admit nodes.
func TestLeaderThatCouldNotLeaveAdmitsNodes(t *testing.T) {
	t.Parallel()
	var disk *stalling
	inPreparedBubble(t, 2, func(r *rig) { disk = stallable(r.nodes["n1"].memory) }, func(r *rig) {
		time.Sleep(5 * time.Second)
		r.voters(1)
		disk.stall()
		ctx, cancel := context.WithTimeout(r.Context(), 50*time.Millisecond)
		defer cancel()
		wantReason(r, r.nodes["n1"].Leave(ctx), errdefs.Deadline)
		disk.goOn()
		r.add("n3")
		r.start("n3")
		if r.leader() != "n1" {
			r.Error("the leadership moved")
		}
	})
}

// failing is a log that ends the goroutine that writes to it, as the store does.
type failing struct{ logStore }

func (failing) StoreLogs([]*raft.Log) error { runtime.Goexit(); return nil }

func TestDiskThatFailsDoesNotHang(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		w := newDiskWatchdog(failing{}, hclog.New(&hclog.LoggerOptions{Output: &out}), diskWait)
		var writing sync.WaitGroup
		writing.Go(func() { _ = w.StoreLogs(nil) })
		writing.Wait()
		time.Sleep(2 * diskWait)
		synctest.Wait()
		if out.Len() > 0 {
			t.Errorf("it logs %q", out.String())
		}
	})
}
