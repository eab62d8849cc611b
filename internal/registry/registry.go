// Package registry has the whole contract between the engine and its registry, and the registry of a host that
// keeps nothing on a disk. The other implementation is cluster.Node.
package registry

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// Registry records a host's sessions, their state and memory, its processes, and what other nodes have.
type Registry interface {
	driver.Registry
	driver.StateRegistry
	driver.ProcessRegistry
	driver.OwnerRegistry
	driver.NodeRegistry
	driver.ToolRegistry

	// SessionIDs lists the ids of all sessions without copying their records.
	SessionIDs() map[driver.SessionID]struct{}
	// SessionPage finds a page of sessions without listing them all.
	SessionPage(ctx context.Context, q replicated.SessionQuery) ([]driver.Session, replicated.SessionCounts, error)
	// Memories has the records of the sessions' memory.
	Memories() checkpoint.Registry
	// Claims has the claims of call ids; nil: no claim would outlive the host.
	Claims() replicated.ClaimRegistry
	// HasDrain reports whether an operator drains a node.
	HasDrain(node string) bool
	// DiskTrouble is nil while the registry has room for new sessions.
	DiskTrouble() error
}
