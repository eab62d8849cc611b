package host

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallContextEndsAsTheContextThatItStandsFor(t *testing.T) {
	own, parents := errors.New("the default deadline"), errors.New("the caller's cause")
	for name, tt := range map[string]struct {
		end        func(c *callContext, cancelParent context.CancelCauseFunc)
		err, cause error
	}{
		"by its end":      {func(c *callContext, _ context.CancelCauseFunc) { c.end() }, context.Canceled, context.Canceled},
		"by its parent":   {func(_ *callContext, cancel context.CancelCauseFunc) { cancel(parents) }, context.Canceled, parents},
		"by its deadline": {func(*callContext, context.CancelCauseFunc) { time.Sleep(time.Minute) }, context.DeadlineExceeded, own},
	} {
		for _, hasChild := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				parent, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				c := new(callContext)
				c.bound(parent, time.Now(), deadline{after: time.Minute, cause: own})
				var ctx context.Context = c
				if hasChild {
					child, release := context.WithCancel(c)
					defer release()
					ctx = child
				}
				if ctx.Err() != nil || context.Cause(ctx) != nil || (c.real.Load() != nil) != hasChild {
					t.Errorf("%s: it has ended at once, or was made without need", name)
				}
				tt.end(c, cancel)
				synctest.Wait()
				if !errors.Is(context.Cause(ctx), tt.cause) || !errors.Is(ctx.Err(), tt.err) {
					t.Errorf("%s, with a child: %t: %v, %v", name, hasChild, ctx.Err(), context.Cause(ctx))
				}
				<-ctx.Done()
			})
		}
	}
}
