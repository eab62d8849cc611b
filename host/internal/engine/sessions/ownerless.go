package sessions

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// isNobody reports whether a session with this owner is in a cluster, but belongs to no node yet. Such a session comes
// from a backup or is older than the cluster, and the leader hasn't assigned it.
func (o *Owners) isNobody(owner driver.Owner) bool {
	if o == nil || owner != (driver.Owner{}) {
		return false
	}
	self, holdsLease := o.Self() // outside a cluster: the zero owner and true
	return self != owner || !holdsLease
}

// IsNobody reports whether a session with this owner still waits for the leader to assign it to a node.
func (l *Lifecycle) IsNobody(owner driver.Owner) bool { return l.owners.isNobody(owner) }

// RefuseOwnerless returns session_moved for a session that is about to get its first owner, so that the request waits for
// that owner. If no node has the session's pool, no owner will come, so it returns nil and this node handles the request.
// Table.Owns also refuses a session that awaits its owner, since a request can reach the table without being routed.
func (l *Lifecycle) RefuseOwnerless(ctx context.Context, id driver.SessionID, owner driver.Owner) error {
	if !l.IsNobody(owner) {
		return nil
	}
	if record, err := l.registry.Session(ctx, id); err == nil && l.isOffered(record.Pool) {
		return errOwnerless(id)
	}
	return nil
}

// isOffered reports whether any node has the named pool.
func (l *Lifecycle) isOffered(pool string) bool {
	return l.pools.Named(pool) != nil || slices.ContainsFunc(l.cfg.Catalog.All(), func(t driver.NodeTool) bool { return t.Pool == pool })
}

func errOwnerless(id driver.SessionID) error {
	return errdefs.Wrap(errdefs.SessionMoved, driver.ErrOwnedElsewhere, "session %q waits for a node that has room for it", names.Cut(string(id)))
}
