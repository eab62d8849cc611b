package embed

import (
	"context"
	"iter"

	"github.com/snakepit-go/snakepit"
)

// Call implements snakepit.Caller.
func (h *Host) Call(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error {
	return h.assembled.Call(ctx, tool, in, out, opts...)
}

// Stream implements snakepit.Caller.
func (h *Host) Stream(ctx context.Context, tool string, in any, opts ...snakepit.CallOption) iter.Seq2[snakepit.Chunk, error] {
	return h.assembled.Stream(ctx, tool, in, opts...)
}

// Offer implements snakepit.Caller. Errors: exists, invalid_tool_name,
// invalid_arguments, rate_limited; draining after the host has ended.
func (h *Host) Offer(ctx context.Context, tool snakepit.HostTool) error {
	return h.assembled.Offer(ctx, tool)
}

// Withdraw takes back a tool that this program offers. It doesn't block. The tool's
// running calls finish. Errors: tool_not_found for any other tool, also for one that a
// client of this host offers; draining after the host has ended.
func (h *Host) Withdraw(ctx context.Context, name string) error {
	return h.assembled.Withdraw(ctx, name)
}

// Tools implements snakepit.Caller.
func (h *Host) Tools(ctx context.Context) ([]snakepit.Tool, error) { return h.assembled.Tools(ctx) }

// Put copies a buffer into shared memory once, for the arguments of many calls. buffer is
// []byte, a values.Array or a values.Arrow. Python tools that get the returned value read it in
// place, as a read-only memoryview, numpy array or pyarrow table. Tools in Go can't read it.
//
// Call release after the last call: later ones fail with invalid_arguments, unless they carry a
// copy. The memory is free once no tool keeps the buffer either.
//
// On other systems than Linux, and in a cluster, whose calls may run on other machines, the
// value refers to buffer, and each call carries a copy. The same holds under the knob isolation
// while a pool has no worker, or workers of an earlier SDK. So don't change buffer before release.
//
// Each Put makes another reference, even of the same bytes. So repeat a call with a CallID with the value that
// it had.
func (h *Host) Put(buffer any) (value any, release func(), err error) { return h.assembled.Put(buffer) }
