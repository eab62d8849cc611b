package host

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
)

// isNobody reports whether a session with this owner is in a cluster, and no node's.
func (r *routes) isNobody(owner driver.Owner) bool {
	return r != nil && sessions.IsOwnerless(owner, r.owners)
}

// refuseOwnerless fails with session_moved for a session that is about to get its first owner, so that a request
// waits for that node. A session whose pool no node has would wait in vain, so its requests are handled here.
func (r *routes) refuseOwnerless(ctx context.Context, id driver.SessionID, owner driver.Owner) error {
	if !r.isNobody(owner) {
		return nil
	}
	if record, err := r.host.cfg.Registry.Session(ctx, id); err == nil && r.isOffered(record.Pool) {
		return sessions.RefuseOwnerless(id)
	}
	return nil
}

// isOffered reports whether any node has a pool.
func (r *routes) isOffered(pool string) bool {
	return r.host.pools.Named(pool) != nil || slices.ContainsFunc(r.host.catalog.All(), func(t driver.NodeTool) bool { return t.Pool == pool })
}
