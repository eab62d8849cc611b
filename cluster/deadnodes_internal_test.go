package cluster

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func removingDeadNodes(r *rig) { r.removeAfter = 5 * time.Second }

// hasLeft reports whether the leader has a node as removed.
func (r *rig) hasLeft(id string) bool {
	return r.leader() != "" && r.nodes[r.leader()].Node.machine.Member(id).Status == fsm.StatusLeft
}

func TestDeadNodesAreRemovedDownToThree(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inPreparedBubble(t, 5, removingDeadNodes, func(r *rig) {
		r.voters(5)
		names := r.others(r.leader())
		ids := []string{r.nodes[names[0]].ID(), r.nodes[names[1]].ID(), r.nodes[names[2]].ID()}
		r.kill(names[0])
		r.kill(names[1])
		time.Sleep(r.removeAfter)
		if r.hasLeft(ids[0]) || r.hasLeft(ids[1]) {
			r.Fatal("a node was removed before its time")
		}
		r.eventually(5*time.Second, "both are removed", func() bool { return r.hasLeft(ids[0]) && r.hasLeft(ids[1]) })
		r.voters(3)
		wantReason(r, r.tryStart(names[0], 10*time.Second), errdefs.NodeRemoved)

		r.kill(names[2])
		time.Sleep(3 * r.removeAfter)
		if r.hasLeft(ids[2]) {
			r.Fatal("one of the last three was removed")
		}
		r.start(names[2])
	})
}

func TestNodeThatComesBackInTimeIsNotRemoved(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	inPreparedBubble(t, 5, func(r *rig) { removingDeadNodes(r); r.nodes["n5"].rehomeAfter = time.Minute }, func(r *rig) {
		r.voters(5)
		r.kill("n5") // its sessions wait for longer
		for range 2 {
			r.kill("n4")
			time.Sleep(r.removeAfter)
			r.start("n4")
		}
		r.start("n5")
		r.voters(5)
	})
}

func TestDeadNodeWithTheLastCopyOfACheckpointIsNotRemoved(t *testing.T) {
	t.Parallel()
	inPreparedBubble(t, 5, removingDeadNodes, func(r *rig) {
		r.voters(5)
		names := r.others(r.leader())
		holder, other := r.nodes[names[0]].ID(), r.nodes[names[1]].ID()
		s := r.openWithMemory(r.leader(), "ann", sleeping(holder))
		r.kill(names[0])
		r.kill(names[1])
		time.Sleep(3 * r.removeAfter)
		if r.hasLeft(holder) || !r.hasLeft(other) {
			r.Fatalf("removed: the node with the checkpoint %t, the other one %t", r.hasLeft(holder), r.hasLeft(other))
		}
		leader := r.nodes[r.leader()]
		if err := leader.Memories().SetNodes(r.Context(), s.ID, sleeping().Manifest, []string{holder, leader.ID()}); err != nil {
			r.Fatal(err)
		}
		r.eventually(5*time.Second, "it's removed once another node has a copy", func() bool { return r.hasLeft(holder) })
	})
}
