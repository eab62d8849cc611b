package client

import (
	"context"

	"github.com/snakepit-go/snakepit"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

var _ snakepit.SessionCopier = (*Client)(nil)

// CopySession opens the session to as a copy of the session from, as [snakepit.CopySession] says. A request
// that may have reached a host isn't sent again.
func (c *Client) CopySession(ctx context.Context, from, to string) error {
	_, err := c.api.CopySession(ctx, &snakepitv1.CopySessionRequest{Session: from, To: to, Parent: parentOf(ctx)})
	return err
}
