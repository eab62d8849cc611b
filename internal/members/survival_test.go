package members_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/members"
)

func TestClusterSurvivesALossOnlyIfTheRestReachEachOther(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		nodes    int
		from, to string
		want     string
	}{
		{3, "id-2", "id-3", "it survives no further loss"},
		{3, "id-3", "id-1", "it survives no further loss"},
		{4, "id-2", "id-4", "it survives the loss of one"}, // n4 doesn't vote
		{5, "id-2", "id-3", "it survives the loss of one"},
	} {
		c := healthy(tc.nodes)
		answers := map[string]*members.Cluster{}
		for _, n := range c.Nodes[1:] {
			answers[n.ID] = new(healthy(tc.nodes))
		}
		answers[tc.from].Warnings = []members.Warning{{Kind: members.Unreachable, Node: tc.to}}
		c.Hear(answers)
		c.Judge()
		if !strings.HasSuffix(c.Summary, tc.want) || len(c.Warnings) != 1 || c.Warnings[0].Kind != "no_contact" {
			t.Errorf("%+v: %s, %v", tc, c.Summary, c.Warnings)
		}
	}
}

func TestPoolOfASingleNodeIsAnExceptionAndNoFault(t *testing.T) {
	t.Parallel()
	c := healthy(3)
	c.Reports = map[string][]members.Warning{"id-2": {{Kind: "sole_pool", Text: "gpu"}}}
	c.Judge()
	if c.State != members.OK || !strings.HasSuffix(c.Summary, "the loss of one, but only n2 has pool gpu") {
		t.Errorf("%s: %s", c.State, c.Summary)
	}
}

func TestNodesThatKeepIDsDifferentlyAreNamed(t *testing.T) {
	t.Parallel()
	c := healthy(3)
	c.Reports = map[string][]members.Warning{"id-1": {{Kind: "id_knobs", Text: "x"}}, "id-2": {{Kind: "id_knobs", Text: "x"}}}
	c.Judge()
	if len(c.Warnings) > 0 {
		t.Errorf("with the same knobs: %v", c.Warnings)
	}
	c.Reports["id-2"][0].Text = "y"
	c.Judge()
	if len(c.Warnings) != 1 || !strings.HasSuffix(c.Warnings[0].Text, "n1 uses x, n2 uses y") {
		t.Error(c.Warnings)
	}
}

func TestNodeThatGetsItsOwnSessionsBackRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	e := members.Event{Kind: members.EventSessionsTakenOver, Node: "n2", NodeID: "id-2", To: "n2", ToID: "id-2", Sessions: 8}
	if e.Alarms() || !strings.HasPrefix(e.Text(), "node n2 is back, and owns 8 sessions again") {
		t.Errorf("%q, alarm: %t", e.Text(), e.Alarms())
	}
}
