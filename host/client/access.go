package client

import snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"

// Access returns the API that creates, lists, imports and revokes the tokens of http_listen. Its
// methods fail with permission_denied for a client that is no admin, and with unimplemented if the
// host has no data directory.
func (c *Client) Access() snakepitv1.AccessClient { return snakepitv1.NewAccessClient(c.conn) }
