package checkpoint

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Registry keeps a Record with each session, and forgets it with the session. It's safe for concurrent use.
//
// Reads come from this node's memory. A write blocks until it's as durable as the registry makes it,
// and until this node shows it. Beside those of any write, its errors are session_not_found,
// session_expired, and version_mismatch while a node runs an older program.
//
// A manifest that no row names is never named again, unless by the write of its own Origin. The store
// relies on that when it removes checkpoints. A restore names only manifests that Archiver.Import has just made.
type Registry interface {
	// Row finds a session, whether it uses its memory or not.
	Row(id driver.SessionID) (Row, bool)
	// Rows lists the sessions that use their memory, all as of one moment, in no order.
	Rows() []Row
	// Manifests lists what the records of Rows name, perhaps repeatedly. It costs far less than Rows.
	Manifests() []Hash
	// Consistent returns once reads show every write that was acknowledged, on any node, before the call.
	Consistent(ctx context.Context) error
	// SetMemory replaces a session's record. If next has the manifest from, the record keeps its Nodes.
	// Errors: fenced for another epoch than the session's; conflict if the record has another manifest than
	// from, or a Number that isn't below that of next; invalid_arguments for what Record.Validate refuses.
	SetMemory(ctx context.Context, id driver.SessionID, epoch uint64, from Hash, next Record) error
	// KeepsPatches reports whether a record may have a Patch. It's false while a stored registry keeps an earlier level.
	KeepsPatches() bool
	// PatchMemory is SetMemory for a checkpoint that change makes from the record's last one, and writes only that change. It
	// ignores the Manifest and the Patch of next. It fails with conflict unless the record has the checkpoint from.
	PatchMemory(ctx context.Context, id driver.SessionID, epoch uint64, from Version, change Patch, next Record) error
	// SetNodes changes only the Nodes of a record. It fails with conflict if the record has another manifest.
	SetNodes(ctx context.Context, id driver.SessionID, manifest Hash, nodes []string) error
	// CopySession opens the session to, without a home. It gets the owner, the settings, the state and the
	// checkpoint of the session from, and is asleep. If from has no record, to has none.
	// Errors: fenced for another epoch than that of from; exists if to is open; session_quota; invalid_arguments.
	CopySession(ctx context.Context, from driver.SessionID, epoch uint64, to driver.SessionID) (driver.Session, error)
	// SetPool gives a session another pool, no home, and a new epoch. The session keeps its owner, its state and its checkpoint.
	// It fails with fenced for another epoch than the session's.
	SetPool(ctx context.Context, id driver.SessionID, epoch uint64, pool string) (driver.Session, error)
}
