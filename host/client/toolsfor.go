package client

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// ToolsFor is Tools for a program that needs a tool's schema to make its call or stream. If the list would
// lack the tool, it waits for a pool that starts, as the call with these options would, and fails like it.
// Like that call, it goes on under the next host if this one dies.
//
// An unknown tool is no error. A node waits only for its own pools.
func (c *Client) ToolsFor(ctx context.Context, tool string, isStream bool, opts ...snakepit.CallOption) ([]snakepit.Tool, error) {
	o := snakepit.Apply(opts)
	request, cancel := bound(ctx, o)
	defer cancel()
	var lostAt time.Time
	for {
		call := withTimeout(request, calls.ToWire(calls.FromOptions(tool, o)))
		tools, err := c.listTools(request, &snakepitv1.ListToolsRequest{ForCall: call, ForStream: isStream})
		if errdefs.ReasonOf(err) != errdefs.HostUnreachable || errors.Is(err, ErrClosed) || !c.ids.mayResume(o) {
			return tools, err
		}
		if lostAt.IsZero() {
			lostAt = time.Now()
		}
		left, hasDeadline := timeLeft(request)
		if time.Since(lostAt) > c.ids.wait || (hasDeadline && left <= minRetryWait) {
			return nil, err
		}
		if !sleep.For(request, minRetryWait) {
			return nil, errdefs.Ended(request, "while its host was away")
		}
	}
}
