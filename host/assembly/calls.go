package assembly

import (
	"context"
	"iter"

	"github.com/snakepit-go/snakepit"
)

var (
	_ snakepit.Caller        = (*Host)(nil)
	_ snakepit.Withdrawer    = (*Host)(nil)
	_ snakepit.SessionCopier = (*Host)(nil)
)

// Call implements snakepit.Caller.
func (h *Host) Call(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error {
	return h.caller.Call(ctx, tool, in, out, opts...)
}

// Stream implements snakepit.Caller.
func (h *Host) Stream(ctx context.Context, tool string, in any, opts ...snakepit.CallOption) iter.Seq2[snakepit.Chunk, error] {
	return h.caller.Stream(ctx, tool, in, opts...)
}

// Offer is embed.Host.Offer, which has its description.
func (h *Host) Offer(ctx context.Context, tool snakepit.HostTool) error {
	return h.caller.Offer(ctx, tool)
}

// Withdraw is embed.Host.Withdraw, which has its description.
func (h *Host) Withdraw(ctx context.Context, name string) error { return h.caller.Withdraw(ctx, name) }

// Tools implements snakepit.Caller.
func (h *Host) Tools(ctx context.Context) ([]snakepit.Tool, error) { return h.caller.Tools(ctx) }
