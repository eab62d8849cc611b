package client

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// EraseSessions closes sessions, and deletes their jobs, results and records. It blocks until no live node's data directory has
// their bytes, and returns the names of the nodes that are down and erase them when they are back. A session may be closed
// already. Logs and earlier backups stay. Without a deadline in ctx, each thousand sessions get five minutes.
//
// After an error, some sessions may be closed or erased, and it's safe to repeat the call. Errors: those of CloseSession;
// conflict, which names a node that can't erase, or a session whose job another job needs; deadline, which names the nodes
// that haven't finished; version_mismatch while a node runs an earlier version.
func (c *Client) EraseSessions(ctx context.Context, ids ...string) (pendingNodes []string, _ error) {
	for some := range slices.Chunk(ids, driver.MaxErasedSessions) {
		r, err := c.api.EraseSessions(ctx, &snakepitv1.EraseSessionsRequest{Sessions: some, Parent: parentOf(ctx)})
		if err != nil {
			return nil, err
		}
		pendingNodes = r.GetPendingNodes() // A node that has done this erasure has done the earlier ones.
	}
	return pendingNodes, nil
}
