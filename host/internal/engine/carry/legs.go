package carry

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	minRetryWait = 5 * time.Millisecond
	maxRetryWait = 200 * time.Millisecond
)

// goOn opens further legs after an error, until one runs or the call has failed.
func (c *Call) goOn(ctx context.Context, err error) error {
	for err != nil {
		if c.isVisitor || c.closed.Load() {
			return err
		}
		if !c.mayGoOn(err) {
			return c.failure(err)
		}
		if !sleep.For(ctx, c.resumer.Pause(minRetryWait, maxRetryWait)) {
			return c.failure(errdefs.Ended(ctx, "while its host was away"))
		}
		err = c.openLeg()
	}
	return nil
}

// mayGoOn reports whether another leg follows a leg's error, and notes what that error has shown.
func (c *Call) mayGoOn(err error) bool {
	if (errdefs.MayHaveRun(err) && !c.req.Resumable) || c.carrier.finishing.Load() {
		return false
	}
	setback := calls.Setback{Err: err, Wait: c.engine.ResumeWait(), HasChunks: c.chunks.Load() > 0, HostHasLeft: !c.isAtNextHost && c.carrier.HasLeft()}
	return c.resumer.Next(setback) != calls.GiveUp
}

func (c *Call) failure(err error) error {
	return c.resumer.Failure(err, errdefs.Cancelled, errdefs.Deadline, errdefs.OutcomeUnknown, errdefs.Conflict)
}

// openLeg starts the call or asks for it, at the host that serves now.
func (c *Call) openLeg() error {
	r := c.req
	if c.resumer.MayHaveBegun() || c.chunks.Load() > 0 {
		r = c.resumption()
	}
	open := c.engine.Open
	c.isAtNextHost = c.carrier.HasLeft()
	if c.isAtNextHost && c.isVisitor {
		return errLeft()
	}
	if c.isAtNextHost {
		open = c.carrier.openNext
	}
	leg, err := open(c.ctx, r)
	if err != nil {
		return err
	}
	if err := calls.CheckSameRun(c.run, leg.Place().Run); err != nil {
		leg.Close()
		return err
	}
	c.queued.Store(int64(time.Since(c.began)))
	c.leg.Store(&leg)
	if c.closed.Load() { // Close may have found the last leg.
		leg.Close()
	}
	return nil
}

// resumption is the request that asks for the call, and never runs it.
func (c *Call) resumption() driver.Request {
	r := calls.Resumption(c.req)
	r.Skip += c.chunks.Load()
	return r
}

func errLeft() error {
	e := errdefs.New(errdefs.HostUnreachable, "the host has left its calls to the process that takes over")
	e.RetryAfter = minRetryWait
	return e
}
