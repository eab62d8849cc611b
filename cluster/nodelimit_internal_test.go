package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestFullClusterRefusesAJoinAndNodesThatHaveLeftTakeNoRoom(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		first := r.nodes["n1"].Node
		joinAbsent := func(i int) {
			m := first.membership.selfMember()
			m.ID, m.Name, m.Address = fmt.Sprint("id", i), fmt.Sprint("absent", i), fmt.Sprint("absent:", i)
			if err := join(r.Context(), first, fsm.MemberToWire(m), ""); err != nil {
				r.Fatalf("join %d: %v", i, err)
			}
		}
		for i := range fsm.MaxNodes - 1 {
			joinAbsent(i)
		}
		r.add("late")
		wantReason(r, r.tryStart("late", 10*time.Second), errdefs.InvalidConfig)
		if servers := len(serversOf(first.raft)); servers != fsm.MaxNodes {
			r.Fatalf("Raft has %d servers after the refusal", servers)
		}

		for _, id := range []string{"id0", "id1", "id2"} {
			if err := first.Remove(r.Context(), id); err != nil {
				r.Fatal(err)
			}
		}
		joinAbsent(fsm.MaxNodes)
		r.start("late")
		if first.Removed("id0") || first.Removed("id1") || !first.Removed("id2") {
			r.Error("two joins must forget the two oldest nodes that have left, and no other")
		}
	})
}
