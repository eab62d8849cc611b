//go:build integration && linux

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestMachinesThatAreReplacedByReadinessAloneLoseNoMemory(t *testing.T) {
	slow.Test(t)
	f := newFleet(t, "---")
	f.underCalls(func() {
		for i, m := range f.machines {
			f.destroy([]syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2], m)
			f.start(m)
			began := time.Now()
			f.await(m.name+" is ready", func() bool { return f.passes(m, "/readyz") })
			t.Logf("%s has waited %.0f s for the repair", m.name, time.Since(began).Seconds())
		}
	})
}

// SNAKEPIT_TEST_ROUNDS is how often all three machines are replaced.
func TestMachinesThatAreReplacedUnderNewNamesKeepTheMajority(t *testing.T) {
	slow.Test(t)
	f := newFleetOf(t, "---", 200, 1000)
	f.machines = append(f.machines, &fleetMachine{web: program.FreeAddress(t)}) // The callers know four addresses, of which one is free.
	f.underCalls(func() {
		for i := range 3 * program.Rounds(1) {
			old, other, next := f.machines[i%4], f.machines[(i+1)%4], f.machines[(i+3)%4]
			next.name, next.address = fmt.Sprint("n", i+4), program.FreeAddress(t)
			f.start(next, "join="+other.address)
			f.await(next.name+" is ready", func() bool { return f.passes(next, "/readyz") })
			voters, live := 0, 0
			for _, n := range f.status(next).Nodes {
				if n.Voter {
					voters++
				}
				if n.Voter && n.Status == "up" && n.Name != old.name {
					live++
				}
			}
			if voters != 3 || live < 2 {
				t.Errorf("%s is ready, and without %s, %d of %d voters are up", next.name, old.name, live, voters)
				return
			}
			f.destroy([]syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2], old)
		}
	})
}

func TestLossOfAZoneLosesNoMemory(t *testing.T) {
	slow.Test(t)
	f := newFleet(t, "aabbcc")
	f.underCalls(func() {
		f.await("a zone may be lost", func() bool { return f.status(f.machines[0]).Survives.Zone })
		f.destroy(syscall.SIGKILL, f.machines[2:4]...)
		f.await("the copies are repaired", f.isRepairedWithout(2))
	})
}

func TestLossOfTwoOfFiveNodesLosesNoMemoryWithThreeCopies(t *testing.T) {
	slow.Test(t)
	f := newFleet(t, "-----", "memory_copies=3")
	f.underCalls(func() {
		f.await("two nodes may be lost", func() bool { return f.status(f.machines[0]).Survives.Nodes == 2 })
		f.destroy(syscall.SIGKILL, f.machines[3:]...)
		f.await("the copies are repaired", f.isRepairedWithout(2))
	})
}

func (f *fleet) isRepairedWithout(lost int) func() bool {
	return func() bool {
		s, down := f.status(f.machines[0]), 0
		for _, n := range s.Nodes {
			if n.Status == "down" {
				down++
			}
		}
		return down == lost && s.Memory.Sessions == len(f.counts) && s.Memory.Fewest >= s.Memory.Wanted
	}
}

func TestDrainedNodeMayBeSwitchedOffAndServesAgainAfterAnUndo(t *testing.T) {
	slow.Test(t)
	f := newFleet(t, "---")
	at := 0
	for i, n := range f.status(f.machines[0]).Nodes {
		if n.Leader {
			at = i
		}
	}
	drained, other := f.machines[at], f.machines[(at+1)%3]
	succeeds := func(m *fleetMachine, args ...string) outcome {
		t.Helper()
		o := f.on(m, args...)
		if o.code != 0 {
			t.Fatalf("%v: %s", args, o.stderr)
		}
		return o
	}
	f.underCalls(func() {
		t.Log(succeeds(other, "cluster", "drain", drained.name).stderr)
		succeeds(drained, "call", "fill", "size=1", "--session", "new")
		succeeds(drained, "call", "fill", "size=1", "--session", "named", "--id", "first")
		if n := f.status(other).Nodes[at]; n.Sessions > 0 || n.Copies > 0 || n.Leader {
			t.Errorf("the drained node: %+v", n)
		}
		if o := f.on(other, "cluster", "drain", other.name); !strings.Contains(o.stderr, "fewer than two other nodes") {
			t.Errorf("a second drain: %+v", o)
		}
		drained.host.stop(t, syscall.SIGKILL)
		f.check(os.RemoveAll(filepath.Join(f.dir, drained.name, "memory")))
		f.start(drained)
		f.await("it's still drained", func() bool { return f.status(drained).Nodes[at].Drain == "done" })
		if f.passes(drained, "/readyz") || !f.passes(drained, "/readyz/pools") {
			t.Error("a drained node is ready, or its pools aren't")
		}
		succeeds(other, "cluster", "drain", drained.name, "--undo")
		succeeds(other, "sessions", "move", "new", drained.name)
		f.await("it's ready", func() bool { return f.passes(drained, "/readyz") })
	})
}

func TestDrainWaitsForAKeyThatNoCheckpointHas(t *testing.T) {
	slow.Test(t)
	f := newFleet(t, "---", "session_durability=async", "checkpoint_interval=10ms")
	m := f.machines[2]
	hold := func(lock string) string { return f.on(m, "call", "hold", "lock="+lock, "--session", "ann").stdout }
	hold("true")
	f.await("the status tells of the key", func() bool { return f.status(m).Memory.Unsaved == 1 })
	if o := f.on(m, "cluster", "drain", m.name); o.code == 0 || !strings.Contains(o.stderr, "a session has keys that can't be pickled") {
		t.Errorf("the drain: %+v", o)
	}
	hold("false")
	f.await("it's drained", func() bool { return f.status(m).Nodes[2].Drain == "done" })
	if got := hold("false"); got != "3\n" || f.status(m).Memory.Unsaved != 0 {
		t.Errorf("the third call gives %q, with %+v", got, f.status(m).Memory)
	}
}

func TestRepairWithoutRoomIsToldAndKeepsANewNodeUnreadyOnlyForAWhile(t *testing.T) {
	slow.Test(t)
	f := newFleet(t, "---", "memory_copies=3")
	m := f.machines[2]
	f.destroy(syscall.SIGKILL, m)
	f.start(m, "max_memory_store=1MiB")
	if f.passes(m, "/readyz") || f.passes(m, "/readyz/sessions") || !f.passes(m, "/readyz/pools") {
		t.Error("the new node is ready at once, or its pools aren't")
	}
	f.await("it's ready", func() bool { return f.passes(m, "/readyz") })
	said := f.on(m, "cluster", "status").stdout
	for _, want := range []string{"no further loss", "fewer than 3 live copies", "repair of copies can't go on", "max_memory_store"} {
		if !strings.Contains(said, want) {
			t.Errorf("the status lacks %q:\n%s", want, said)
		}
	}
}
