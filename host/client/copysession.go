package client

import (
	"context"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

var _ snakepit.SessionCopier = (*Client)(nil)

// CopySession opens the session to as a copy of the session from, as [snakepit.CopySession] says. A request
// that may have reached a host isn't sent again.
func (c *Client) CopySession(ctx context.Context, from, to string) error {
	_, err := c.api.CopySession(ctx, &snakepitv1.CopySessionRequest{Session: from, To: to, Parent: parentOf(ctx)})
	if errdefs.ReasonOf(err) == errdefs.Unimplemented && errdefs.Of(err).Where == (errdefs.Where{}) {
		return errdefs.Wrap(errdefs.Unimplemented, err, "the host is of a version that can't copy sessions")
	}
	return err
}
