package memorystore

import (
	"context"
	"os"
	"testing"
)

// withSurplusOnB has a checkpoint that is recorded on a and c, and is also on b.
func withSurplusOnB(t *testing.T) (n *network, a, b, c *testNode) {
	t.Helper()
	n, a, b, c = newNetwork(t)
	a.save("ann", dict("a", "b"))
	b.setState(Down)
	a.repairAt(0, absenceGrace)
	b.setState(Up)
	n.wantNodes("ann", "a", "c")
	return n, a, b, c
}

func (n *testNode) lookForSurplus(times int) {
	for range times {
		n.removeSurplus(n.tb.Context())
	}
	n.collectNow()
}

// beforeFirstAnswer runs do when the node gets its next request.
func (n *testNode) beforeFirstAnswer(do func()) {
	n.setFault(func(context.Context) error {
		n.setFault(nil)
		do()
		return nil
	})
}

func TestSurplusCopyIsRemovedAtTheSecondLook(t *testing.T) {
	_, a, b, c := withSurplusOnB(t)
	b.lookForSurplus(1)
	b.wantFiles(1, 2)
	for _, node := range []*testNode{a, c, b} {
		node.lookForSurplus(2)
	}
	a.wantFiles(1, 2)
	b.wantFiles(0, 0)
	c.wantFiles(1, 2)
}

func TestUnrecordedCopyStaysWhileItMayBeNeeded(t *testing.T) {
	for name, change := range map[string]func(t *testing.T, n *network, c *testNode){
		"a holder is down":       func(_ *testing.T, _ *network, c *testNode) { c.setState(Down) },
		"a holder may leave":     func(_ *testing.T, _ *network, c *testNode) { c.setState(Stopping) },
		"a holder lacks a chunk": func(t *testing.T, _ *network, c *testNode) { t.Helper(); must(t, os.Remove(c.pathOf("a"))) },
		"the node is the owner":  func(_ *testing.T, n *network, _ *testNode) { n.registry.owner = "b" },
		"the holders share a machine": func(_ *testing.T, n *network, c *testNode) {
			c.member.Machine = n.find("a").member.Machine
		},
		"a copy of the session names the node": func(t *testing.T, n *network, _ *testNode) {
			t.Helper()
			row := n.registry.row(t, "ann")
			_, err := n.registry.CopySession(t.Context(), "ann", row.Epoch, "copy")
			must(t, err)
			must(t, n.registry.SetNodes(t.Context(), "copy", row.Manifest, []string{"a", "b"}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			n, _, b, c := withSurplusOnB(t)
			change(t, n, c)
			b.lookForSurplus(3)
			b.wantFiles(1, 2)
		})
	}
}

func TestCopyThatARepairSendsDuringItsRemovalStays(t *testing.T) {
	n, a, b, c := withSurplusOnB(t)
	row := n.registry.row(t, "ann")
	c.beforeFirstAnswer(func() {
		if _, err := a.copyTo(t.Context(), row.Manifest, row, []Member{b.member}, nil); err != nil {
			t.Error(err)
		}
	})
	b.lookForSurplus(3)
	b.wantFiles(1, 2)
}

// The record changes while b asks c, so that c takes its own copy for surplus, and asks b.
func TestNodesThatRemoveTheirCopiesDoNotCountOnEachOther(t *testing.T) {
	n, _, b, c := withSurplusOnB(t)
	c.beforeFirstAnswer(func() {
		if err := n.registry.SetNodes(t.Context(), "ann", n.registry.row(t, "ann").Manifest, []string{"a", "b"}); err != nil {
			t.Error(err)
		}
		c.removeSurplus(t.Context())
		c.removeSurplus(t.Context())
	})
	b.lookForSurplus(2)
	c.wantFiles(1, 2)
}
