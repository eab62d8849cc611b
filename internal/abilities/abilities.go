// Package abilities finds out, once, what a host's backends can do beyond their contracts. A nil field is an
// ability that the backend lacks.
//
// Each ability is a named interface, and the real backends are checked against it by `var _ =`.
// So a changed signature is a compiler's error, and turns no feature off.
//
// This package is internal to Snakepit.
package abilities

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// MemoryRegistry keeps the records of sessions' memory.
type MemoryRegistry interface {
	driver.StateRegistry
	Memories() checkpoint.Registry
}

// ClaimingRegistry keeps the claims of call ids.
type ClaimingRegistry interface {
	Claims() replicated.ClaimRegistry
}

// EpochRegistry knows the epoch under which a session without a home has had its last one.
type EpochRegistry interface {
	// LeftEpoch is zero if that isn't known.
	LeftEpoch(id driver.SessionID) uint64
}

// IDRegistry lists the ids of all sessions without copying their records.
type IDRegistry interface {
	SessionIDs() map[driver.SessionID]struct{}
}

// PagingRegistry finds a page of sessions without listing them all.
type PagingRegistry interface {
	SessionPage(ctx context.Context, q replicated.SessionQuery) ([]driver.Session, replicated.SessionCounts, error)
}

// DiskRegistry is on a disk that may be full.
type DiskRegistry interface {
	// DiskTrouble is nil while the registry takes new sessions.
	DiskTrouble() error
}

// RecordRegistry has the small values that all nodes share.
type RecordRegistry interface {
	Records() replicated.RecordStore
}

// NodeDrainer begins and undoes the drain of a node, which it names by its id. Each method returns once the cluster
// has recorded the request.
type NodeDrainer interface {
	DrainNode(ctx context.Context, id string) error
	UndoDrain(ctx context.Context, id string) error
}

// StoreRegistry knows which nodes have no room for checkpoints.
type StoreRegistry interface {
	// HasFullStore reads memory alone.
	HasFullStore(node string) bool
}

// SessionAnnouncer tells another node of a session that is about to be moved there, and is to stay there.
type SessionAnnouncer interface {
	// AnnounceSession fails unless that node has taken note, and has room for a session of the pool.
	AnnounceSession(ctx context.Context, node string, id driver.SessionID, pool string) error
}

// SessionCopier has another node copy a session that it owns.
type SessionCopier interface {
	CopySession(ctx context.Context, node string, from, to driver.SessionID) error
}

// Registry is what a registry can do.
type Registry struct {
	States     driver.StateRegistry
	Memories   checkpoint.Registry
	Claims     replicated.ClaimRegistry
	Pages      PagingRegistry
	SessionIDs IDRegistry
	Disk       DiskRegistry
	Records    RecordRegistry

	// Only the registry of a cluster has these.
	Current    driver.CurrentRegistry
	Expiry     driver.ExpiryRegistry
	LastHomes  driver.LeftRegistry
	LastEpochs EpochRegistry
	Nodes      driver.NodeRegistry
	NodeList   driver.NodeLister
	Owners     driver.OwnerRegistry
	OwnerList  driver.OwnerLister
	Stores     StoreRegistry
	Tools      driver.ToolRegistry
}

// OfRegistry asks a registry.
func OfRegistry(r driver.Registry) (can Registry) {
	can.Records, _ = r.(RecordRegistry)
	can.States, _ = r.(driver.StateRegistry)
	if m, ok := r.(MemoryRegistry); ok {
		can.Memories = m.Memories()
	}
	if c, ok := r.(ClaimingRegistry); ok {
		can.Claims = c.Claims()
	}
	can.SessionIDs, _ = r.(IDRegistry)
	can.Pages, _ = r.(PagingRegistry)
	can.Disk, _ = r.(DiskRegistry)
	can.Current, _ = r.(driver.CurrentRegistry)
	can.Expiry, _ = r.(driver.ExpiryRegistry)
	can.LastHomes, _ = r.(driver.LeftRegistry)
	can.LastEpochs, _ = r.(EpochRegistry)
	can.Nodes, _ = r.(driver.NodeRegistry)
	can.NodeList, _ = r.(driver.NodeLister)
	can.Owners, _ = r.(driver.OwnerRegistry)
	can.OwnerList, _ = r.(driver.OwnerLister)
	can.Stores, _ = r.(StoreRegistry)
	can.Tools, _ = r.(driver.ToolRegistry)
	return can
}

// Launcher is what a launcher can do.
type Launcher struct {
	Reattacher driver.Reattacher
	Losses     driver.LossRecorder
	Releaser   driver.PoolReleaser
}

// OfLauncher asks a launcher, which may be nil.
func OfLauncher(l driver.Launcher) (can Launcher) {
	can.Reattacher, _ = l.(driver.Reattacher)
	can.Losses, _ = l.(driver.LossRecorder)
	can.Releaser, _ = l.(driver.PoolReleaser)
	return can
}

// Peers is what the other nodes can be asked.
type Peers struct {
	Announcer  SessionAnnouncer
	Copier     SessionCopier
	IdleCloser driver.IdleSessionCloser
	Observer   driver.SessionObserver
	Reacher    driver.PeerReacher
	Terminator driver.SessionTerminator
}

// OfPeers asks the peers, which may be nil.
func OfPeers(p driver.Peers) (can Peers) {
	can.Announcer, _ = p.(SessionAnnouncer)
	can.Copier, _ = p.(SessionCopier)
	can.IdleCloser, _ = p.(driver.IdleSessionCloser)
	can.Observer, _ = p.(driver.SessionObserver)
	can.Reacher, _ = p.(driver.PeerReacher)
	can.Terminator, _ = p.(driver.SessionTerminator)
	return can
}
