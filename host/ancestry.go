package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Ancestors returns the sessions of the calls that a call made with ctx is nested in, as in
// [driver.Forwarded]. They are sent along when a host tool's call goes to another node.
//
// They stand in the context and not in [driver.Invocation]: a closure that holds a struct above
// 128 bytes costs an allocation.
func Ancestors(ctx context.Context) []driver.SessionID { return pool.LineageOf(ctx).Ancestors() }

// Callers returns the calls on workers that a call made with ctx is nested in, as in
// [driver.Forwarded]. They are sent along with [Ancestors].
func Callers(ctx context.Context) []driver.RunningCall { return pool.LineageOf(ctx).Callers() }

// WithCallers adds calls on workers to a context of [WithAncestors]. It has no effect on
// any other context.
func WithCallers(ctx context.Context, callers []driver.RunningCall) context.Context {
	line := pool.LineageOf(ctx)
	if line == nil || len(callers) == 0 {
		return ctx
	}
	return pool.WithLineage(ctx, line.WithCallers(callers))
}

// WithCallOf returns a context for a call that a host tool makes. The call is nested as if it were
// made with the tool's own context, but takes its deadline and its cancellation from ctx.
func WithCallOf(ctx, tool context.Context) context.Context {
	line := pool.LineageOf(tool)
	if line == nil {
		return ctx
	}
	return pool.WithLineage(ctx, line)
}

// callOn is the lineage within a call on a worker of this node; nil: there's no such call.
func (h *Host) callOn(c driver.RunningCall) *pool.Lineage {
	for _, p := range h.pools.All() {
		if l := p.Descent(c.Worker, c.ID); l != nil {
			return l
		}
	}
	return nil
}

// WithAncestors returns a context for work that another node asks for. Calls made with it
// are nested in the calls of the sessions in chain.
func WithAncestors(ctx context.Context, chain []driver.SessionID) context.Context {
	if len(chain) == 0 {
		return ctx
	}
	return pool.WithLineage(ctx, pool.LineageOfSessions(chain))
}

// callerLineage is the lineage of a call that a worker makes. The worker names the parent call
// in inv.ID. If the parent doesn't run on that worker, only inv.Session counts.
func (h *Host) callerLineage(from driver.WorkerID, inv driver.Invocation) *pool.Lineage {
	if l := h.callOn(driver.RunningCall{Worker: from, ID: inv.ID}); l != nil {
		return l
	}
	return pool.SessionLineage(inv.Session)
}
