package abilities

import (
	"context"

	"github.com/snakepit-go/snakepit"
)

// These are the abilities of the host behind an MCP server.

// StartingHost knows which of its pools have no tools yet.
type StartingHost interface {
	StartingPools(ctx context.Context) []string
}

// OfferingHost takes host tools.
type OfferingHost interface {
	Offer(ctx context.Context, tool snakepit.HostTool) error
}

// NodeHost may be a node of a cluster.
type NodeHost interface{ IsNode() bool }

// RelayingHost names the host tools by which the MCP servers of the other nodes are reached.
type RelayingHost interface{ Relays() []string }
