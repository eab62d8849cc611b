package client

import (
	"context"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// MoveSessionToPool gives a session to another pool, with its state, its memory and its hooks' data. It returns the pool that had
// the session, which needn't exist any more. It blocks while the session's earlier calls run, and while a worker with the other pool's
// code tries to load the memory. Without a deadline in ctx, call_timeout bounds that.
//
// Errors: session_not_found; pool_not_found if the session's node lacks the pool; conflict if the pool can't load the memory, or
// the session has stored jobs; version_mismatch while a node runs an earlier version. After an error with may_have_run, call it again.
func (c *Client) MoveSessionToPool(ctx context.Context, id, pool string) (from string, err error) {
	r, err := c.api.MoveSessionToPool(ctx, &snakepitv1.MoveSessionToPoolRequest{Session: id, Pool: pool})
	return r.GetFrom(), err
}
