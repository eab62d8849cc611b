package carry

import (
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/outcome"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxLosses bounds how often a call goes to another host.
	maxLosses    = 1000
	minRetryWait = 5 * time.Millisecond
	maxRetryWait = 200 * time.Millisecond
)

// losses is what a call knows of the hosts that have left it. The rules are those of host/client/resume.go.
type losses struct {
	sent         time.Time // when the last request that may have begun the call was sent
	first        error     // the error of that request; nil: no host has the call
	last         time.Time
	count        int
	isAtNextHost bool // the present leg is another process's
}

func (l *losses) retryWait() time.Duration {
	return min(minRetryWait+time.Since(l.last)/16, maxRetryWait)
}

// mayGoOn reports whether another leg follows a leg's error, and notes what that error has shown.
func (c *Call) mayGoOn(e *errdefs.Error) bool {
	l := &c.losses
	switch {
	case e.MayHaveRun && !c.req.Resumable, c.carrier.finishing.Load():
		return false
	case c.isLoss(e):
		if l.first == nil && e.MayHaveRun {
			l.first = e
		}
		l.last = time.Now()
		l.count++
		return l.count <= maxLosses
	case l.first == nil:
		return false
	case e.Reason == errdefs.CallNotFound && c.chunks.Load() == 0 && time.Since(l.sent) < e.Horizon:
		l.first, l.sent = nil, time.Now() // The host has proven that the call never began.
		return true
	}
	isAway := e.Reason == errdefs.HostUnreachable || e.Reason == errdefs.NoQuorum || e.Reason == errdefs.Draining
	return isAway && e.Where.Tool == driver.Result && time.Since(l.last) < c.engine.ResumeWait()
}

// isLoss reports whether the call's host has left the call to the next host, or has died.
func (c *Call) isLoss(e *errdefs.Error) bool {
	switch {
	case e.Exception != nil || e.Ran: // The tool has raised it.
		return false
	case e.Reason == errdefs.HostUnreachable && e.RetryAfter > 0:
		return e.RetryAfter <= time.Second/2 // A longer time is a tool's, which a node of an earlier release doesn't mark.
	case e.Reason == errdefs.Draining:
		return !c.losses.isAtNextHost && c.carrier.HasLeft()
	}
	isOfNode := e.Reason == errdefs.HostUnreachable || e.Reason == errdefs.SessionMoved
	return isOfNode && e.MayHaveRun && c.losses.first == nil
}

// failure returns the error for the caller. If asking for a lost call has failed, that is the error
// with which the call was lost.
func (c *Call) failure(err error) error {
	e := errdefs.Of(err)
	isOwnEnd := e.Where.Tool != "" && e.Where.Tool != driver.Result
	switch {
	case c.losses.first == nil, isOwnEnd, e.Reason == errdefs.OutcomeUnknown, e.Reason == errdefs.Conflict:
		return err
	case e.Reason == errdefs.Cancelled, e.Reason == errdefs.Deadline:
		return outcome.HasBegun(err)
	}
	return c.losses.first
}

func errLeft() error {
	e := errdefs.New(errdefs.HostUnreachable, "the host has left its calls to the process that takes over")
	e.RetryAfter = minRetryWait
	return e
}

func errOtherRun() error {
	return outcome.HasBegun(errdefs.New(errdefs.OutcomeUnknown, "the run that gave the first chunks is lost, and another run has the call's id"))
}
