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

// LateHost doesn't exist yet when its server begins to read standard input.
type LateHost interface {
	// Await blocks until the start of the host has ended. No method of the host is called before it has returned nil.
	Await(ctx context.Context) error
	// HasBuilt reports whether the start has begun to build an environment.
	HasBuilt() bool
}

// SessionHost can look up a session of its caller.
type SessionHost interface {
	// PoolOfSession returns "" if there is no such session, or the host doesn't tell.
	PoolOfSession(ctx context.Context, id string) string
}

// OfferingHost takes host tools.
type OfferingHost interface {
	Offer(ctx context.Context, tool snakepit.HostTool) error
}

// NodeHost may be a node of a cluster.
type NodeHost interface{ IsNode() bool }

// RelayingHost names the host tools by which the MCP servers of the other nodes are reached.
type RelayingHost interface{ Relays() []string }
