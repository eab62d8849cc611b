package checkpoint

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// SaveHookFunc has a session's owner store what the adapter's save hook gives, and returns the record of that
// checkpoint. The session's next call replaces it. The record is zero if no hook has anything to add to the session's
// last checkpoint. It blocks for up to call_timeout, and is safe for concurrent use. After the error worker_busy, a
// later try may succeed.
type SaveHookFunc func(ctx context.Context, of Row) (Record, error)

// SessionPeers are the connections to the other nodes' engines.
type SessionPeers interface {
	driver.Peers

	// SaveSession is a SaveHookFunc for a session that a node owns. Errors: unimplemented from a node of an earlier version.
	SaveSession(ctx context.Context, node string, id driver.SessionID) (Record, error)
	// MoveSessionToPool has a node give a session that it owns to another pool, and returns the pool that had the session. Errors:
	// unimplemented from a node of an earlier version.
	MoveSessionToPool(ctx context.Context, node string, id driver.SessionID, pool string) (from string, err error)
}
