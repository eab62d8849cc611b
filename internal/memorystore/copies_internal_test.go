package memorystore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// inZones makes a node for each letter, which is its zone. The nodes are a, b, c and so on.
func inZones(t *testing.T, copies int, zones string) (*network, []*testNode) {
	t.Helper()
	n, _, _, _ := newNetwork(t)
	for i, zone := range zones {
		if i >= len(n.nodes) {
			n.add(string(rune('a' + i)))
		}
		n.nodes[i].member.Zone, n.nodes[i].cfg.Copies = strings.Trim(string(zone), "-"), copies
	}
	return n, slices.Clone(n.nodes)
}

func (n *testNode) drain() {
	n.net.change(func() { n.member.State, n.member.HasDrain = Stopping, true })
}

func (r *rig) wantCensus(fewest, short, missing int) {
	r.tb.Helper()
	if c, _ := r.Census(); c.Fewest != fewest || c.Short != short || c.Missing != missing {
		r.tb.Fatalf("%+v; want %d as the fewest, %d short and %d missing", c, fewest, short, missing)
	}
}

func TestCheckpointHasAllItsCopiesInOtherZonesWhenItIsAnswered(t *testing.T) {
	for copies := 2; copies <= 5; copies++ {
		n, nodes := inZones(t, copies, "xxyyzz")
		for i := range 4 {
			id := driver.SessionID(fmt.Sprint(i))
			nodes[0].save(id, dict("a"))
			holders := nodes[0].view().live(n.registry.row(t, id).Nodes)
			if len(holders) != copies || len(places(holders, zoneOf)) != min(copies, 3) {
				t.Errorf("%d copies are on %v", copies, idsOf(holders))
			}
		}
	}
}

func TestTwoCopiesDoWhileNoNodeTakesTheThird(t *testing.T) {
	n, nodes := inZones(t, 3, "---")
	a, c := nodes[0], nodes[2]
	c.setFault(failWith(errdefs.DiskFull))
	a.save("ann", dict("a"))
	a.save("ann", dict("b"))
	if got := c.requests.Load(); got != 1 {
		t.Errorf("calls have waited %d times for a node that fails", got)
	}
	a.repairAt(0)
	a.wantCensus(2, 1, 0)
	a.wantUnreplicated(1)
	wantReason(t, a.RepairTrouble(), errdefs.DiskFull)
	c.setFault(nil)
	a.repairAt(retryAfter)
	n.wantNodes("ann", "a", "b", "c")
	a.wantCensus(3, 0, 0)
	must(t, a.RepairTrouble())
	a.save("ann", dict("c"))
	a.wantCensus(3, 0, 0)
}

func TestCopyGoesToAZoneThatComesBack(t *testing.T) {
	_, nodes := inZones(t, 2, "xxy")
	a, c := nodes[0], nodes[2]
	c.setState(Down)
	a.save("ann", dict("a"))
	c.setState(Up)
	before, _ := a.Census()
	a.repairAt(0)
	if after, _ := a.Census(); before.InOneZone != 1 || after.InOneZone != 0 {
		t.Errorf("%+v, and then %+v", before, after)
	}
}

func TestCensusOfAnyNodeShowsALossAtOnce(t *testing.T) {
	_, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	c.wantCensus(2, 0, 0)
	b.leave()
	c.wantCensus(1, 1, 0)
	a.setState(Down)
	c.wantCensus(0, 0, 1)
}

func TestDrainedNodeKeepsItsCopyUntilOthersHaveEnough(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	b.drain()
	c.setFault(failWith(errdefs.DiskFull))
	a.repairAt(0)
	n.wantNodes("ann", "a", "b")
	a.save("bob", dict("b")) // A drained node is better than no second copy.
	n.wantNodes("bob", "a", "b")
	c.setFault(nil)
	a.save("cy", dict("c"))
	a.repairAt(retryAfter)
	for _, id := range []driver.SessionID{"ann", "bob", "cy"} {
		n.wantNodes(id, "a", "c")
	}
}

func TestNewcomerWaitsForTheRepairAlsoAfterARestart(t *testing.T) {
	n, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	c.hasPool = true
	b.leave()
	d := n.add("d")
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), stallAfter/2)
		defer cancel()
		New(d.cfg).settleIn(ctx)
	})
	restarted := New(d.cfg)
	if err := restarted.CheckRepaired(); !errors.Is(err, checkpoint.ErrRepairing) {
		t.Fatal(err)
	}
	must(t, New(a.cfg).CheckRepaired()) // A node that has its store waits for nothing.
	a.repairAt(0)
	restarted.settleIn(t.Context())
	must(t, restarted.CheckRepaired())
	wantMissing(t, d.newcomerPath())
}

// offline is a cluster without a network, as a fake clock needs. Each request fails, and so does a dial to the node dead.
type offline struct {
	Cluster
	grpc.ClientConnInterface

	dead string
}

func (o offline) Dial(_ context.Context, node string) (grpc.ClientConnInterface, error) {
	if node == o.dead {
		return nil, errDown()
	}
	return o, nil
}

func (offline) Invoke(context.Context, string, any, any, ...grpc.CallOption) error { return errDown() }

func TestNewcomerDoesNotCountOnADeadNodeWhoseLeaseLasts(t *testing.T) {
	n, a, _, _ := newNetwork(t)
	a.save("ann", dict("a"))
	d := n.add("d")
	for dead, want := range map[string]error{"b": checkpoint.ErrRepairing, "c": nil} {
		cfg := d.cfg
		cfg.Cluster = offline{Cluster: d, dead: dead}
		s := New(cfg)
		s.greet(t.Context())
		if err := s.CheckRepaired(); !errors.Is(err, want) {
			t.Errorf("without %s: %v", dead, err)
		}
	}
}

func TestCopyCountsOnlyWhenAllItsChunksHaveArrived(t *testing.T) {
	n, a, _, c := newNetwork(t)
	stored := a.save("ann", dict("a"))
	must(t, n.registry.SetNodes(t.Context(), "ann", stored.Manifest, []string{"a", "c"}))
	r, err := c.openReader(t.Context(), stored.Manifest, nil)
	must(t, err)
	r.close()
	c.wantCensus(1, 1, 0)
	c.scrub(t.Context())
	c.wantCensus(2, 0, 0)
}

func TestNewcomerWaitsAsLongAsTheRepairProgresses(t *testing.T) {
	n, a, b, _ := newNetwork(t)
	for _, id := range []driver.SessionID{"ann", "bob", "cy"} {
		a.save(id, dict("a"))
	}
	b.leave()
	cfg := n.add("d").cfg
	cfg.Cluster = offline{Cluster: cfg.Cluster}
	synctest.Test(t, func(t *testing.T) {
		s := New(cfg)
		go s.settleIn(t.Context())
		isReadyAfter := func(wait time.Duration) bool {
			<-time.After(wait)
			synctest.Wait()
			return s.CheckRepaired() == nil
		}
		for _, id := range []driver.SessionID{"ann", "bob"} {
			if isReadyAfter(stallAfter - 2*settlePause) {
				t.Fatal("it's ready while the repair progresses")
			}
			must(t, n.registry.SetNodes(t.Context(), id, n.registry.row(t, id).Manifest, []string{"a", "c"}))
		}
		must(t, s.repair.visiting.take(t.Context()))
		if isReadyAfter(10 * stallAfter) {
			t.Fatal("it's ready during a long transfer")
		}
		s.repair.visiting.release()
		if !isReadyAfter(settlePause) {
			t.Fatal("it waits for a repair that has stalled")
		}
	})
}

func TestScrubRepairsWhatIsDamagedOrMissing(t *testing.T) {
	_, a, b, _ := newNetwork(t)
	a.save("ann", dict("a", "b", "c"))
	stored := a.save("bob", dict("d"))
	b.damage("a")
	a.damage("b")
	must(t, errors.Join(os.Remove(b.pathOf("c")), os.WriteFile(b.disk.manifestPath(stored.Manifest), []byte("x"), 0o600)))
	b.scrub(t.Context())
	a.leave()
	b.wantMemory("ann", "a", "b", "c")
	b.wantMemory("bob", "d")
	if got := b.Usage().DamagedChunks; got != 1 {
		t.Errorf("%d damaged chunks are counted", got)
	}
}

func TestDamagedCopyDoesNotCountUntilItIsRepaired(t *testing.T) {
	_, a, b, _ := newNetwork(t)
	a.save("ann", dict("a"))
	b.damage("a")
	a.setFault(failWith(errdefs.Internal))
	b.scrub(t.Context())
	b.wantCensus(1, 1, 0)
	a.setFault(nil)
	b.scrub(t.Context())
	b.wantCensus(2, 0, 0)
}

func TestCopyWithoutItsManifestDoesNotCount(t *testing.T) {
	_, a, b, _ := newNetwork(t)
	stored := a.save("ann", dict("a"))
	must(t, os.Remove(b.disk.manifestPath(stored.Manifest)))
	a.setFault(failWith(errdefs.Internal))
	b.scrub(t.Context())
	b.wantCensus(1, 1, 0)
}

func TestScrubRecordsThatAllCopiesAreDamaged(t *testing.T) {
	_, a, b, c := newNetwork(t)
	a.save("ann", dict("a"))
	a.damage("a")
	b.damage("a")
	b.scrub(t.Context())
	c.wantCensus(0, 0, 1)

	alone := newRig(t)
	alone.save("ann", dict("a"))
	alone.wantCensus(1, 0, 0)
	alone.damage("a")
	alone.scrub(t.Context())
	alone.wantCensus(0, 0, 1)
}
