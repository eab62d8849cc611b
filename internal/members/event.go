package members

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Event is something that happened to a cluster.
type Event struct {
	At       time.Time // when Self learned of it
	Kind     string    // one of the constants below
	Node     string    // name of the node that the event is about, that sessions came from, or that led before
	NodeID   string
	To       string // name of the node that got sessions, or leads now
	ToID     string
	Sessions int // how many were moved
	Homes    int // how many of those had a worker, which may have kept something of them in memory
}

// The kinds of events.
const (
	EventNodeJoined        = "node_joined"
	EventNodeUp            = "node_up"      // it had been lost
	EventNodeStarted       = "node_started" // it had not been lost
	EventNodeDraining      = "node_draining"
	EventNodePausing       = "node_pausing"
	EventNodeStopped       = "node_stopped" // in order
	EventNodeDown          = "node_down"    // it was lost
	EventNodeLeft          = "node_left"
	EventNodeForgotten     = "node_forgotten"
	EventLeaderChanged     = "leader_changed"
	EventSessionsTakenOver = "sessions_taken_over" // from a node that is down
	EventSessionsMoved     = "sessions_moved"      // in order
)

// Text is the event as a sentence.
func (e Event) Text() string {
	switch e.Kind {
	case EventNodeJoined:
		return fmt.Sprintf("node %s has joined", e.Node)
	case EventNodeUp:
		return fmt.Sprintf("node %s is up again", e.Node)
	case EventNodeStarted:
		return fmt.Sprintf("node %s has started again", e.Node)
	case EventNodeDraining:
		return fmt.Sprintf("node %s drains: it gets no new sessions", e.Node)
	case EventNodePausing:
		return fmt.Sprintf("node %s pauses, and keeps its sessions", e.Node)
	case EventNodeStopped:
		return fmt.Sprintf("node %s has stopped", e.Node)
	case EventNodeDown:
		return fmt.Sprintf("node %s is down", e.Node)
	case EventNodeLeft:
		return fmt.Sprintf("node %s has left", e.Node)
	case EventNodeForgotten:
		return fmt.Sprintf("node %s was forgotten", e.Node)
	case EventLeaderChanged:
		if e.Node == "" {
			return fmt.Sprintf("node %s leads", e.To)
		}
		return fmt.Sprintf("node %s leads, and no longer node %s", e.To, e.Node)
	case EventSessionsTakenOver:
		if e.isReturn() {
			return fmt.Sprintf("node %s is back, and owns %s again; %d had a worker there", e.To, sessions(e.Sessions), e.Homes)
		}
		return fmt.Sprintf("node %s has taken over %s of node %s, which is down; %d had a worker there", e.To, sessions(e.Sessions), e.Node, e.Homes)
	case EventSessionsMoved:
		return fmt.Sprintf("%s moved from node %s to node %s", sessions(e.Sessions), e.Node, e.To)
	}
	return e.Kind
}

// Alarms reports whether the event is the beginning or the end of a failure, and not an
// operator's doing.
func (e Event) Alarms() bool {
	switch e.Kind {
	case EventNodeDown, EventNodeUp:
		return true
	case EventSessionsTakenOver:
		return !e.isReturn()
	case EventLeaderChanged:
		return e.Node != ""
	}
	return false
}

// isReturn reports whether sessions went back to the node that had them.
func (e Event) isReturn() bool { return e.ToID != "" && e.ToID == e.NodeID }

func sessions(n int) string {
	if n == 1 {
		return "1 session"
	}
	return fmt.Sprintf("%d sessions", n)
}

// EventToWire translates an event to its message.
func EventToWire(e Event) *snakepitv1.ClusterEvent {
	return &snakepitv1.ClusterEvent{
		At: timestamppb.New(e.At), Kind: e.Kind, Node: e.Node, NodeId: e.NodeID, To: e.To, ToId: e.ToID, Sessions: count(e.Sessions), Homes: count(e.Homes),
	}
}

// EventFromWire translates a message back.
func EventFromWire(w *snakepitv1.ClusterEvent) Event {
	return Event{
		At: w.GetAt().AsTime(), Kind: w.GetKind(), Node: w.GetNode(), NodeID: w.GetNodeId(), To: w.GetTo(), ToID: w.GetToId(),
		Sessions: int(w.GetSessions()), Homes: int(w.GetHomes()),
	}
}
