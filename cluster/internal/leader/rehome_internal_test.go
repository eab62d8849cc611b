package leader

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

func TestNodeWithAFullStoreGetsOnlyItsOwnSessionsAndThoseThatNoOtherTakes(t *testing.T) {
	t.Parallel()
	candidates := []candidate{
		{owner: driver.Owner{Node: "full"}, pools: map[string]uint32{"p": 100}, storeFull: true},
		{owner: driver.Owner{Node: "roomy"}, pools: map[string]uint32{"p": 1}},
	}
	if candidates[0].hasMoreRoom(candidates[1], "p") || !candidates[1].hasMoreRoom(candidates[0], "p") {
		t.Error("a hand-over prefers the full node")
	}
	for _, c := range []struct{ from, want string }{{"full", "full"}, {"lost", "roomy"}, {"lost", "full"}} {
		orphan := fsm.Orphan{Pool: "p", Owner: driver.Owner{Node: c.from}}
		if to, _ := (successors{}).choose(orphan, []string{"full"}, false, candidates); to.Node != c.want {
			t.Errorf("a session of %s goes to %q, want %s", c.from, to.Node, c.want)
		}
	}
}
