package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
)

// tells waits until all others were told that a node has ended and started again, and wants
// those events. If it led, planned says how the change of the leader must have been told.
func (r *rig) tells(about string, led, planned bool, want ...fsm.EventKind) {
	r.Helper()
	for _, other := range r.others(about) {
		var kinds []fsm.EventKind
		r.eventually(10*time.Second, other+" is told of "+about, func() bool {
			kinds = r.eventsOf(other, about, led, planned)
			return len(kinds) >= len(want)
		})
		if !slices.Equal(kinds, want) {
			r.Errorf("%s is told of %s: %v, want %v", other, about, kinds, want)
		}
	}
}

// eventsOf lists what a node was told of another one. That it joined is left out, and
// a change of the leader that is as it must be.
func (r *rig) eventsOf(told, about string, led, planned bool) (kinds []fsm.EventKind) {
	n := r.nodes[told]
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, e := range n.events {
		if e.Name == about && e.Kind != fsm.NodeJoined && (e.Kind != fsm.LeaderChanged || !led || e.Planned != planned) {
			kinds = append(kinds, e.Kind)
		}
	}
	return kinds
}

func TestNodeThatIsStoppedIsNotToldAsLost(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		leader := r.leader()
		follower := r.others(leader)[0]
		for _, victim := range []string{follower, leader} {
			if err := r.nodes[victim].Close(); err != nil {
				r.Fatal(err)
			}
			r.nodes[victim].Node = nil
			r.tells(victim, victim == leader, true, fsm.NodeDraining, fsm.NodeStopped)
			r.start(victim)
			r.tells(victim, victim == leader, true, fsm.NodeDraining, fsm.NodeStopped, fsm.NodeRestarted)
		}
	})
}

func TestLeaderThatIsLostIsToldAsLost(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		leader := r.leader()
		r.kill(leader)
		r.tells(leader, true, false, fsm.NodeDown)
		r.start(leader)
		r.tells(leader, true, false, fsm.NodeDown, fsm.NodeUp)
	})
}
