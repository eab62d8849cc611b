package memorystore

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// repairAt runs a round at each of these times after a fixed moment.
func (n *testNode) repairAt(times ...time.Duration) {
	for _, after := range times {
		n.repair.round(n.tb.Context(), time.Unix(1e9, 0).Add(after))
	}
}

func (n *testNode) wantUnreplicated(want int) {
	n.tb.Helper()
	if got := n.Usage().Unreplicated; got != want {
		n.tb.Fatalf("%d sessions lack a second copy; want %d", got, want)
	}
}

func TestCopyOfANodeIsReplacedOnlyAfterItsGrace(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a", "b"))
	b.setState(Down)
	a.repairAt(0, absenceGrace-time.Second)
	a.wantUnreplicated(1)
	b.setState(Up)
	a.repairAt(absenceGrace, time.Minute)
	a.wantUnreplicated(0)
	wantMissing(t, c.cfg.Dir)

	b.setState(Down)
	a.repairAt(time.Hour, time.Hour+absenceGrace, 2*time.Hour)
	n.wantNodes("ann", "a", "c")
	c.wantFiles(1, 2)
	a.wantUnreplicated(0)
}

func TestHundredCopiesOfASessionAreRepairedByOneTransfer(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	for i := range 100 {
		_, err := n.registry.CopySession(t.Context(), "ann", n.registry.row(t, "ann").Epoch, driver.SessionID(fmt.Sprint(i)))
		must(t, err)
	}
	b.leave()
	a.repairAt(0, time.Minute, time.Hour)
	n.wantNodes("99", "a", "c")
	if c.puts.Load() != 1 || n.registry.setNodes != 101 {
		t.Errorf("%d transfers, %d writes", c.puts.Load(), n.registry.setNodes)
	}
}

func TestOnlyTheOwnerRepairsAndItTakesACopyItself(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a", "b"))
	a.leave()
	n.registry.change(func() { n.registry.owner = "c" })
	b.repairAt(0)
	n.wantNodes("ann", "a", "b")
	c.repairAt(0)
	n.wantNodes("ann", "b", "c")
	c.wantFiles(1, 2)
}

func TestOwnerWithoutRoomPassesTheCopyOn(t *testing.T) {
	n, a, _, c := newNetwork(t)
	a.save("ann", dict("a", "b"))
	a.leave()
	d := n.add("d")
	n.registry.change(func() { n.registry.owner = "c" })
	c.fillDisk()
	c.repairAt(0)
	n.wantNodes("ann", "b", "d")
	d.wantFiles(1, 2)
}

func TestCopiesFollowAGrowingCluster(t *testing.T) {
	n, a, b, c := newNetwork(t)
	b.leave()
	c.leave()
	stored, err := a.receive("ann", dict("a"))
	must(t, err)
	n.registry.commit(t, "ann", stored.Manifest)
	a.repairAt(0)
	a.wantUnreplicated(0)
	n.add("neighbour").member.Machine = a.member.Machine
	a.repairAt(1)
	n.wantNodes("ann", "a", "neighbour")
	n.add("remote")
	a.repairAt(2)
	n.wantNodes("ann", "a", "neighbour", "remote")
}

func TestLostFilesAreFoundAfterARestartAndFromTimeToTime(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	a.save("ann", dict("a", "b"))
	a.repairAt(0, firstCheckAfter)
	must(t, os.RemoveAll(b.cfg.Dir))
	a.repairAt(time.Minute)
	b.wantFiles(0, 0)
	n.change(func() { b.member.Incarnation++ })
	a.repairAt(time.Minute)
	b.wantFiles(1, 2)

	must(t, os.Remove(a.pathOf("a")))
	a.repairAt(time.Minute + checkEvery)
	a.wantFiles(1, 2)
	n.wantNodes("ann", "a", "b")
}

func TestNewCheckpointIsCheckedEarlyOnlyIfANodeHasStartedSince(t *testing.T) {
	for starts, firstCheck := range []time.Duration{checkEvery, firstCheckAfter} {
		n, a, b, _ := newNetwork(t)
		a.repairAt(0)
		a.save("ann", dict("a", "b"))
		must(t, os.RemoveAll(b.cfg.Dir))
		n.change(func() { b.member.Incarnation += uint64(starts) })
		a.repairAt(repairPause, firstCheck)
		b.wantFiles(0, 0)
		a.repairAt(repairPause + firstCheck)
		b.wantFiles(1, 2)
	}
}

func TestNodeThatIsUpAndDoesNotAnswerLosesItsCopy(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	a.save("ann", dict("a"))
	b.setFault(failWith(errdefs.Internal))
	a.repairAt(0, firstCheckAfter)
	n.wantNodes("ann", "a", "b")
	a.repairAt(firstCheckAfter + absenceGrace)
	n.wantNodes("ann", "a", "c")
}

func TestFailedRepairWaitsBeforeItTriesAgain(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	b.leave()
	c.setFault(failWith(errdefs.DiskFull))
	a.repairAt(0, repairPause, 2*repairPause)
	a.wantUnreplicated(1)
	if got := c.requests.Load(); got != 1 {
		t.Errorf("%d tries", got)
	}
	c.setFault(nil)
	a.repairAt(retryAfter)
	n.wantNodes("ann", "a", "c")
}

func TestRecordOfACheckpointThatNobodyHasKeepsItsNodes(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	a.save("ann", dict("a"))
	a.repairAt(0)
	must(t, os.RemoveAll(a.cfg.Dir))
	b.setState(Down)
	a.repairAt(time.Minute, time.Hour)
	n.wantNodes("ann", "a", "b")
	a.wantUnreplicated(1)
	b.setState(Up)
	a.repairAt(2 * time.Hour)
	a.wantFiles(1, 1)
}

func TestLeavingNodeHandsOverItsLastCopies(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	must(t, b.Evacuate(t.Context()))
	wantMissing(t, c.cfg.Dir)

	a.setState(Down)
	c.setFault(failWith(errdefs.DiskFull))
	wantReason(t, b.Evacuate(t.Context()), errdefs.DiskFull, "stays a member", "last copy of 1 ")
	c.setFault(nil)
	must(t, b.Evacuate(t.Context()))
	n.wantNodes("ann", "a", "b", "c")
	b.leave()
	c.wantMemory("ann", "a")
}

func TestNodesThatLeaveTogetherDoNotCountOnEachOther(t *testing.T) {
	_, a, b, c := newNetwork(t)
	c.setState(Down)
	a.save("ann", dict("a"))
	c.setState(Up)
	a.setState(Stopping)
	b.setState(Stopping)
	must(t, a.Evacuate(t.Context()))
	must(t, b.Evacuate(t.Context()))
	a.leave()
	b.leave()
	c.wantMemory("ann", "a")
}

func TestCheckpointThatNoNodeHasIsRecordedAsLostUntilItIsBack(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a", "b"))
	must(t, errors.Join(os.Remove(a.pathOf("a")), os.Rename(b.cfg.Dir, c.cfg.Dir+".away")))
	a.repairAt(0, firstCheckAfter)
	n.wantNodes("ann", checkpoint.NoNode)
	a.wantUnreplicated(1)
	must(t, os.Rename(c.cfg.Dir+".away", c.cfg.Dir))
	a.repairAt(firstCheckAfter + retryAfter)
	n.wantNodes("ann", "a", "b")
	a.wantMemory("ann", "a", "b")
}

func TestHostWithoutOtherNodesRecordsALostCheckpointUntilItIsBack(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a"))
	path := r.pathOf("a")
	synctest.Test(t, func(t *testing.T) {
		wantNodesAfter := func(wait time.Duration, want ...string) {
			t.Helper()
			<-time.After(wait)
			synctest.Wait()
			if got := r.registry.row(t, "ann").Nodes; !slices.Equal(got, want) {
				t.Errorf("the record has the nodes %v; want %v", got, want)
			}
		}
		go r.keepCheckingAlone(t.Context())
		wantNodesAfter(firstCheckAfter)
		must(t, os.Rename(path, path+".away"))
		wantNodesAfter(checkEvery, checkpoint.NoNode)
		must(t, os.Rename(path+".away", path))
		wantNodesAfter(retryAfter)
	})
}

func TestOneNodeRepairsSessionsWhoseOwnerIsDownOrUnknown(t *testing.T) {
	for _, owner := range []string{"a", ""} {
		n, a, b, c := newNetwork(t)
		a.save("ann", dict("a"))
		n.registry.change(func() { n.registry.owner = owner })
		a.setState(Down)
		c.repairAt(0, absenceGrace)
		c.wantUnreplicated(0)
		n.wantNodes("ann", "a", "b")
		b.repairAt(0)
		b.wantUnreplicated(1)
		b.repairAt(absenceGrace)
		n.wantNodes("ann", "b", "c")
	}
}

func TestPassingReadErrorDoesNotMarkAChunkAsDamaged(t *testing.T) {
	_, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	a.leave()
	path := b.pathOf("a")
	must(t, errors.Join(os.Rename(path, path+".away"), os.Symlink(path, path)))
	_, err := b.read("ann")
	wantWords(t, err, "symbolic links")
	must(t, os.Rename(path+".away", path))
	must(t, b.Evacuate(t.Context()))
	c.wantFiles(1, 1)
}

func TestErrorOfARepairIsForgottenOnceALaterCopySucceeds(t *testing.T) {
	_, a, b, _ := newNetwork(t)
	a.save("ann", dict("a"))
	a.repairAt(0)
	for _, waiting := range a.repair.visits { // Its last visit has failed, and its next one is far behind the others.
		waiting.err, waiting.failingSince = errors.New("the host is still starting"), time.Unix(1e9, 0)
	}
	a.save("bob", dict("b"))
	b.leave()
	a.repairAt(time.Second)
	a.wantUnreplicated(1)
	if err := a.RepairTrouble(); err != nil {
		t.Errorf("a repair that makes copies says: %v", err)
	}
}
