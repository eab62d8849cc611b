package sessions

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// preferCheckpointHolders reorders places so that sessions go to nodes that already hold their checkpoints. The session
// ids[i] goes to places[i]. Each node gets as many sessions as before, because the leader has reserved that much room.
func preferCheckpointHolders(records checkpoint.Registry, ids []driver.SessionID, places []driver.Owner) {
	isSettled := make([]bool, len(places))
	for i, id := range ids[:min(len(ids), len(places))] {
		row, _ := records.Row(id) // a session that has ended has no nodes
		for j := range places {
			if !isSettled[j] && slices.Contains(row.Nodes, places[j].Node) {
				places[i], places[j] = places[j], places[i]
				isSettled[i] = true
				break
			}
		}
	}
}
