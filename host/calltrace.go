package host

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startSpan continues the caller's trace. Only the node where a call enters may begin a trace,
// and not for a nested call, because sampling is decided once.
func (c *Call) startSpan(ctx context.Context) {
	if c.namesRelay() {
		return
	}
	c.req.Metadata = tracing.Inject(ctx, c.req.Metadata)
	enters := !c.isForwarded && pool.LineageOf(ctx) == nil
	c.span = c.host.cfg.Tracer.Start(ctx, c.req.Metadata, c.req.Tool, enters)
	if c.span != nil {
		c.req.Metadata = c.span.Inject(c.req.Metadata)
	}
}

func (c *Call) finishSpan(err error) {
	where := c.where()
	if p := c.poolOfRun.Load(); p != nil {
		where.Pool = p.Name()
	}
	c.span.Finish(where, err)
}

// finishSpan ends the span of an attempt whose run is done. A run that was revoked has none.
func (a *attempt) finishSpan() {
	if a.span == nil {
		return
	}
	if err := a.onWorker.End(); !errors.Is(err, driver.ErrRevoked) {
		a.span.FinishAt(time.Now().Add(-a.checkpoint.TimeInWorker()), errdefs.Where{Worker: string(a.grant.Member().ID())}, err)
	}
}

// traceTool is serveTool within the trace of the worker's call.
func (h *Host) traceTool(ctx context.Context, line *pool.Lineage, inv driver.Invocation) (result []byte, err error) {
	if toolhints.IsRelay(inv.Tool) {
		return h.serveTool(ctx, line, inv)
	}
	// The span and the baggage of the worker's call count, unless the worker has sent its own.
	inv.Metadata = tracing.Inject(tracing.Extract(ctx, line.Metadata()), inv.Metadata)
	const onlyInATrace = false
	if span := h.cfg.Tracer.Start(ctx, inv.Metadata, inv.Tool, onlyInATrace); span != nil {
		inv.Metadata = span.Inject(inv.Metadata)
		defer func() { span.Finish(errdefs.Where{Tool: inv.Tool, Session: string(inv.Session), Call: inv.ID}, err) }()
	}
	return h.serveTool(tracing.Extract(ctx, inv.Metadata), line, inv)
}
