package backend

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/members"
)

// EventReader is a node that remembers what has happened to its cluster.
type EventReader interface {
	// Events lists it, oldest first.
	Events(ctx context.Context) ([]members.Event, error)
}

// ClusterEvent is something that happened to a cluster, as `cluster events -o json` shows it.
type ClusterEvent struct {
	Time     time.Time `json:"time" doc:"when the node learned of it"`
	Kind     string    `json:"kind" doc:"node_joined, node_up, node_started, node_draining, node_pausing, node_stopped (in order), node_down (lost), node_left, node_forgotten, leader_changed, sessions_taken_over (from a node that is down) or sessions_moved"`
	Text     string    `json:"text" doc:"the event as a sentence"`
	Node     string    `json:"node" doc:"name of the node that the event is about; for moved sessions their old node, for leader_changed the former leader"`
	NodeID   string    `json:"node_id" doc:"that node's id"`
	To       string    `json:"to" doc:"name of the node that got sessions, or leads now"`
	ToID     string    `json:"to_id" doc:"that node's id"`
	Sessions int       `json:"sessions" doc:"how many sessions were moved"`
	Homes    int       `json:"homes" doc:"how many of those sessions had a home, and so may have had data in a worker's memory"`
}

// NewClusterEvents is the list as JSON has it.
func NewClusterEvents(all []members.Event) []ClusterEvent {
	list := make([]ClusterEvent, 0, len(all))
	for _, e := range all {
		list = append(list, ClusterEvent{e.At, e.Kind, e.Text(), e.Node, e.NodeID, e.To, e.ToID, e.Sessions, e.Homes})
	}
	return list
}

// Events implements EventReader.
func (h remote) Events(ctx context.Context) ([]members.Event, error) {
	list, err := h.ClusterEvents(ctx)
	all := make([]members.Event, 0, len(list))
	for _, e := range list {
		all = append(all, members.EventFromWire(e))
	}
	return all, err
}
