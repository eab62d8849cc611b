package client

import (
	"context"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// FindCalls searches the records that all nodes keep of their failed calls and their slowest ones. An empty query finds the
// newest 200. The answer names the nodes that haven't answered, and counts the records that were dropped. ctx bounds the
// search. Errors: permission_denied for a client that is no operator; invalid_arguments; unimplemented from a host of
// version 1.2.
func (c *Client) FindCalls(ctx context.Context, query *snakepitv1.FindCallsRequest) (*snakepitv1.FindCallsResponse, error) {
	return snakepitv1.NewCallLogClient(c.conn).FindCalls(ctx, query)
}
