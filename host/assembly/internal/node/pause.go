package node

import (
	"context"
	"time"
)

// maxPause is the longest pause that the registry takes.
const maxPause = 5 * time.Minute

// Pause tells the other nodes that this node restarts within a time, so that they leave its
// sessions alone. They wait for at most maxPause.
func (n *Node) Pause(ctx context.Context, within time.Duration) error {
	return n.registry().Pause(ctx, min(within, maxPause))
}
