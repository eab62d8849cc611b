package members_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/members"
)

func TestEventsSurviveTheWireAndHaveASentence(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		members.EventNodeJoined:        "node a has joined",
		members.EventNodeUp:            "node a is up again",
		members.EventNodeStarted:       "node a has started again",
		members.EventNodeDraining:      "node a drains: it gets no new sessions",
		members.EventNodePausing:       "node a pauses, and keeps its sessions",
		members.EventNodeStopped:       "node a has stopped",
		members.EventNodeDown:          "node a is down",
		members.EventNodeLeft:          "node a has left",
		members.EventNodeForgotten:     "node a was forgotten",
		members.EventLeaderChanged:     "node b leads, and no longer node a",
		members.EventSessionsTakenOver: "node b has taken over 12 sessions of node a, which is down; 7 had a worker there",
		members.EventSessionsMoved:     "12 sessions moved from node a to node b",
		"of a later version":           "of a later version",
	} {
		e := members.Event{At: time.Unix(7, 0).UTC(), Kind: kind, Node: "a", NodeID: "1", To: "b", ToID: "2", Sessions: 12, Homes: 7}
		if got := members.EventFromWire(members.EventToWire(e)); got != e {
			t.Errorf("%+v came as %+v", e, got)
		}
		if got := e.Text(); got != want {
			t.Errorf("%s is %q, want %q", kind, got, want)
		}
	}
}
