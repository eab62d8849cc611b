package client

import (
	"context"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// AcceptSessionLoss lets a session go on whose calls fail because it has left its worker without the result of
// on_session_save. Its on_session_restore then gets None. AcceptSessionLoss reports whether the session had such a loss.
//
// Errors: session_not_found; session_expired.
func (c *Client) AcceptSessionLoss(ctx context.Context, id string) (hadLoss bool, err error) {
	r, err := c.api.AcceptSessionLoss(ctx, &snakepitv1.AcceptSessionLossRequest{Session: id})
	return r.GetHadLoss(), err
}
