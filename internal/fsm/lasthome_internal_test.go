package fsm

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestSessionKeepsItsLastHomeOnlyOnTheDirectWayBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		bound bool
		via   []string
		kept  bool
	}{
		"back at once":           {via: []string{"lost"}, kept: true},
		"after a home elsewhere": {bound: true, via: []string{"lost"}},
		"to a third node":        {via: []string{"third"}},
		"through a third node":   {via: []string{"third", "lost"}},
	} {
		b := newBench()
		register := func(id string) Owner {
			return Owner{Node: id, Incarnation: b.apply(t, RegisterNode(Member{ID: id, MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
		}
		epoch := func() uint64 { return b.state.sessions["a"].Epoch }
		lost, neighbour := register("lost"), register("neighbour")
		b.apply(t, OpenSession(named("a"), lost, 10))
		b.apply(t, SetNodeStatus("lost", lost.Incarnation, StatusDown, 0))
		b.apply(t, Rehome([]*snakepitv1.MoveSession{Move("a", epoch(), neighbour)}, 0))
		if c.bound {
			b.apply(t, BindSession("a", "w2", epoch()))
		}
		for _, node := range c.via {
			if err := b.apply(t, MoveSession("a", epoch(), register(node)))[0].Err; err != nil {
				t.Fatal(err)
			}
		}
		if got := b.LeftHome("a"); (got == driver.Left{Owner: lost, Home: "w1"}) != c.kept {
			t.Errorf("%s: it may go on at %+v", name, got)
		}
	}
}
