package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// openHere runs a call on this node.
func (c *Call) openHere(o opening) error {
	// A job that follows its session has just moved, and ids in memory would stay behind.
	maySpread := c.op.MayRun() && c.op != calls.TakeJob && !c.host.cfg.IDsInMemory
	if maySpread && c.host.sessions.Spread(o.wait, &c.req) {
		return driver.SessionMoved(c.req.Session)
	}
	if c.req.CallID != "" {
		return c.openByID(o)
	}
	return c.openRun(o)
}

// openRun is openHere for a call that needs a run of its own.
func (c *Call) openRun(o opening) error {
	if err := c.resolveTarget(o.wait); err != nil {
		return err
	}
	if c.target.pool == nil {
		c.retryStart = nil // a host tool runs once
		return c.begin(o)
	}
	if c.attempt.Load() != nil { // a further attempt, which the breaker has let through already
		return c.begin(o)
	}
	probe, err := c.admit()
	if err != nil {
		return err
	}
	c.probe.Store(probe)
	if !c.req.Input && c.retryStart == nil {
		whole := o.whole
		c.retryStart = func(ctx context.Context) error { return c.beginAgain(ctx, whole) }
	}
	if err = c.begin(o); err != nil {
		c.target.pool.GiveBackProbe(c.probe.Swap(0))
		return c.followToPool(o, err)
	}
	return nil
}

// resolveTarget finds the tool that the call runs on this node, and counts the call at its
// pool. It does so once.
func (c *Call) resolveTarget(ctx context.Context) error {
	if c.hasTarget() {
		return nil
	}
	t, err := c.host.resolver.resolve(ctx, c.req)
	if err != nil {
		return err
	}
	return c.setTarget(t)
}

func (c *Call) setTarget(t target) error {
	c.target = t
	c.countArrival()
	return c.target.check(c.req)
}

// hasTarget reports whether resolveTarget has found a tool on this node.
func (c *Call) hasTarget() bool { return c.target.pool != nil || c.target.host != nil }

// countArrival counts a call that has found its pool.
func (c *Call) countArrival() {
	if p := c.target.pool; p != nil {
		p.Calls().Arrive(c.req.PayloadSize())
	}
}

// check refuses input that the tool can't take.
func (t target) check(r driver.Request) error {
	if r.Input && t.tool.InputStream == "" {
		return errdefs.New(errdefs.InvalidArguments, "tool %s takes no chunks", r.Tool)
	}
	lacksInput := r.RequiresInput && !r.Input && t.tool.InputStream != ""
	if lacksInput && r.Declared { // HTTP and MCP have no iterables.
		return errdefs.New(errdefs.InvalidArguments, "tool %s reads the stream %s, and the call has none", r.Tool, t.tool.InputStream)
	}
	if lacksInput {
		e := errdefs.New(errdefs.InvalidArguments, "the argument %q is the tool's input, and needs an iterable of chunks", t.tool.InputStream)
		e.Path, e.Hint = "$."+t.tool.InputStream, "pass [chunk] for one, and [] for none"
		return e
	}
	return t.checkPayload(r.PayloadSize())
}

func (t target) checkPayload(size int) error {
	limit := int64(pool.DefaultMaxPayload)
	if t.pool != nil {
		limit = t.pool.Config().Settings.MaxPayload
	}
	if int64(size) > limit {
		return errdefs.New(errdefs.PayloadTooLarge, "%d bytes; at most %d", size, limit)
	}
	return nil
}

// admit asks the pool's breaker. A stored job is never its probe: a bad one would open it again.
func (c *Call) admit() (probe uint64, err error) {
	if jobs.IsRunID(c.id) {
		return 0, c.target.pool.RefusesCall(0)
	}
	return c.target.pool.AdmitCall()
}
