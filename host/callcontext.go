package host

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// callContext bounds one call. It stands for a context of WithDeadlineCause, or of WithCancel where the
// parent has a deadline. That context is only made when something waits for it or finds it ended, which
// for most calls nothing does. Its timer and its entry in the parent would be a tenth of a call's cost.
type callContext struct {
	parent   context.Context //nolint:containedctx // it's a context itself
	deadline time.Time
	cause    error // of the default deadline; nil: the deadline is the parent's

	made   sync.Once
	real   atomic.Pointer[context.Context]
	cancel context.CancelFunc // of real
	ended  atomic.Bool
}

// bound sets the context up. Without a deadline in parent, own counts from now.
func (c *callContext) bound(parent context.Context, now time.Time, own deadline) {
	inherited, hasDeadline := parent.Deadline()
	c.parent, c.deadline = parent, inherited
	if !hasDeadline {
		c.deadline = now.Add(min(own.after, longestDeadline)) // a time beyond the range of time.Time would lie before now
		c.cause = own.cause
	}
}

// end cancels the context.
func (c *callContext) end() {
	c.ended.Store(true)
	if c.real.Load() != nil {
		c.cancel()
	}
}

// makeReal returns the context that c stands for.
func (c *callContext) makeReal() context.Context {
	c.made.Do(func() {
		var ctx context.Context
		if c.cause == nil {
			ctx, c.cancel = context.WithCancel(c.parent)
		} else {
			ctx, c.cancel = context.WithDeadlineCause(c.parent, c.deadline, c.cause)
		}
		c.real.Store(&ctx)
	})
	if c.ended.Load() { // end may have looked before real was set
		c.cancel()
	}
	return *c.real.Load()
}

// Deadline implements context.Context.
func (c *callContext) Deadline() (time.Time, bool) { return c.deadline, true }

// Done implements context.Context.
func (c *callContext) Done() <-chan struct{} { return c.makeReal().Done() }

// CallerDone is closed when the caller's own context ends. A pool waits for that while the deadline is far.
func (c *callContext) CallerDone() <-chan struct{} { return c.parent.Done() }

// Err implements context.Context.
func (c *callContext) Err() error {
	if c.real.Load() == nil && !c.ended.Load() && c.parent.Err() == nil && time.Until(c.deadline) > 0 {
		return nil
	}
	return c.makeReal().Err()
}

// Value implements context.Context. Package context asks for its own values only after Done or Err.
func (c *callContext) Value(key any) any {
	if ctx := c.real.Load(); ctx != nil {
		return (*ctx).Value(key)
	}
	return c.parent.Value(key)
}
