package members

import (
	"strings"
	"testing"
)

func TestNodeThatOnlyMissesTheLeaderClaimsNoOutage(t *testing.T) {
	t.Parallel()
	for held, want := range map[bool]string{true: "this node reaches no leader", false: "nobody leads"} {
		c := Cluster{Self: "a", Nodes: []Node{
			{ID: "a", Member: true, Voter: true, Answers: true},
			{ID: "b", Member: true, Voter: true, Answers: true, LeaseHeld: held},
			{ID: "c", Member: true, Voter: true},
		}}
		if got := c.failureSummary(voting{voters: c.Nodes, answering: 2}); !strings.Contains(got, want) {
			t.Error(got)
		}
	}
}
