package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Open starts a call on a worker. It blocks until the call has started: while the pool
// starts, while earlier calls of its session run, and while no worker is free, but for the
// latter two never longer than queue_timeout. ctx bounds the whole call, not only Open:
// when it ends, so does the call. Without a deadline in ctx the host's call_timeout
// applies, or its stream_timeout. Read the call to its end, or close it.
//
// Errors: queue_full, queue_timeout, no_workers, pool_not_found, tool_not_found,
// invalid_tool_name, invalid_arguments, payload_too_large, session_not_found,
// session_expired, session_quota, call_cycle, pool_starting, start_failed, circuit_open,
// conflict, draining, deadline, cancelled, and those of the registry. The call hasn't run then.
//
// Among several nodes a call of a session goes to the session's owner, and waits while
// there is none. A call without a session goes to a node that has its tool. Errors may then
// be those of the other node, and no_quorum when the call's time is over before this node
// has a lease again. A call that the other node never answered may have run.
func (h *Host) Open(ctx context.Context, req driver.Request) (*Call, error) {
	if req.Tool == jobwire.Tool {
		return h.askStoredJobs(ctx, req)
	}
	if carrier := carry.Of(ctx); carrier != nil {
		return h.standInFor(carrier.Open(ctx, carriedEngine{h}, req))
	}
	ctx, c := h.newCall(ctx, req)
	return c.start(ctx)
}

// start is Open for a call of newCall.
func (c *Call) start(ctx context.Context) (*Call, error) {
	c.id = c.req.CallID
	if c.id == "" {
		c.id = c.host.life.NewCallID()
	}
	c.startSpan(ctx)
	if c.req.Tool == driver.Result && c.op.MayMeanStoredJob() {
		return c.opened(c.openOrReadJob(ctx))
	}
	return c.opened(c.open(ctx))
}

// newCall makes a call and the context that bounds it.
func (h *Host) newCall(ctx context.Context, req driver.Request) (context.Context, *Call) {
	c := &Call{host: h, req: req, op: calls.OpOf(&req), arrived: h.clock()}
	own := h.of(c.isLong())
	if req.Tool == cells.Tool {
		own = c.cellDeadline(ctx, own)
	}
	c.ctx.bound(ctx, h.epoch.Add(c.arrived), own) // the host's clock was read for arrived already
	c.hasDefaultDeadline = c.ctx.cause != nil
	return &c.ctx, c
}

// isLong reports whether the call's default deadline is stream_timeout.
func (c *Call) isLong() bool {
	isUpload := c.req.Input && c.req.Declared
	return c.req.Stream || isUpload || driver.IsPatient(&c.req)
}

// opened returns a call that has started, or ends it with the error that prevented the
// start.
func (c *Call) opened(err error) (*Call, error) {
	if err == nil {
		return c, nil
	}
	e := c.locate(c.host.handover.resumables.Explain(err))
	c.end(e)
	return nil, e
}

func (c *Call) open(ctx context.Context) error {
	if err := c.req.Validate(); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "before the call reached the host")
	}
	if c.host.routes != nil {
		return c.host.routes.open(ctx, c)
	}
	return c.openHere(firstOpening(ctx))
}
