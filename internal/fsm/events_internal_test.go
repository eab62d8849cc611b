package fsm

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestEventsTellOfNodesAndMovesSinceTheNodesStart(t *testing.T) {
	t.Parallel()
	b := newBench()
	watch := b.WatchNode("n1")
	watch.Nonce = "now"
	register := func(id, nonce string) Owner {
		return Owner{Node: id, Incarnation: b.apply(t, RegisterNode(Member{ID: id, Name: "name-" + id, Nonce: nonce, MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
	}
	register("n1", "earlier")
	n2 := register("n2", "x")
	for _, id := range []string{"a", "b"} {
		b.apply(t, OpenSession(named(id), n2, 10))
	}
	if got := watch.TakeEvents(); len(got) != 0 {
		t.Errorf("what came before the start is told: %+v", got)
	}
	n1 := register("n1", "now")
	b.apply(t, SetNodeStatus("n2", n2.Incarnation, StatusDown, 0))
	for _, id := range []driver.SessionID{"a", "b"} {
		b.apply(t, Rehome([]*snakepitv1.MoveSession{Move(id, b.state.sessions[id].Epoch, n1)}, 0))
	}
	again := register("n2", "y")
	b.apply(t, MoveSession("a", b.state.sessions["a"].Epoch, again))
	b.apply(t, SetNodeStatus("n2", again.Incarnation, StatusLeft, 0))
	b.apply(t, ForgetNode("n2"))
	want := []Event{
		{Kind: NodeRestarted, Node: "n1", Name: "name-n1"},
		{Kind: NodeDown, Node: "n2", Name: "name-n2"},
		{Kind: SessionsTaken, Node: "n2", Name: "name-n2", To: "n1", ToName: "name-n1", Sessions: 2, Homes: 2},
		{Kind: NodeUp, Node: "n2", Name: "name-n2"},
		{Kind: SessionsMoved, Node: "n1", Name: "name-n1", To: "n2", ToName: "name-n2", Sessions: 1},
		{Kind: NodeLeft, Node: "n2", Name: "name-n2"},
		{Kind: NodeForgotten, Node: "n2", Name: "name-n2"},
	}
	if got := watch.TakeEvents(); !slices.Equal(got, want) {
		t.Errorf("events\n%+v, want\n%+v", got, want)
	}
	for range 2 * maxPendingEvents {
		register("n3", "z")
	}
	if n := len(watch.TakeEvents()); n != maxPendingEvents {
		t.Errorf("%d events are kept", n)
	}
}

func TestNodeThatDrainedAndLeftNoProcessHasStoppedAndIsNotLost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		drains, leavesProcess, leavesHome bool
		want                              []Event
	}{
		"stopped":                  {drains: true, want: []Event{{Kind: NodeDraining}, {Kind: NodeStopped}, {Kind: SessionsTaken, Planned: true}, {Kind: NodeRestarted}}},
		"stopped, but took memory": {drains: true, leavesHome: true, want: []Event{{Kind: NodeDraining}, {Kind: NodeStopped}, {Kind: SessionsTaken}, {Kind: NodeRestarted}}},
		"lost while it drained":    {drains: true, leavesProcess: true, want: []Event{{Kind: NodeDraining}, {Kind: NodeDown}, {Kind: SessionsTaken}, {Kind: NodeUp}}},
		"lost":                     {want: []Event{{Kind: NodeDown}, {Kind: SessionsTaken}, {Kind: NodeUp}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench()
			watch := b.WatchNode("n1")
			watch.Nonce = "now"
			register := func(id string) Owner {
				return Owner{Node: id, Incarnation: b.apply(t, RegisterNode(Member{ID: id, Nonce: "now", MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
			}
			n1, n2 := register("n1"), register("n2")
			s := named("a")
			if !c.leavesHome {
				s.Home = ""
			}
			b.apply(t, OpenSession(s, n2, 10))
			if c.leavesProcess {
				b.apply(t, ClaimProcess(driver.ProcessRecord{Worker: "w", Owner: n2}))
			}
			watch.TakeEvents()
			if c.drains {
				b.apply(t, SetNodeStatus("n2", n2.Incarnation, StatusDraining, 0))
			}
			b.apply(t, SetNodeStatus("n2", n2.Incarnation, StatusDown, 0))
			b.apply(t, Rehome([]*snakepitv1.MoveSession{Move("a", b.state.sessions["a"].Epoch, n1)}, 0))
			register("n2")
			var got []Event
			for _, e := range watch.TakeEvents() {
				got = append(got, Event{Kind: e.Kind, Planned: e.Planned})
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
}
