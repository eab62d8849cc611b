package calls

import (
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// MaxLeavingWait is the longest RetryAfter of a host that leaves its calls to the next host. A longer time
	// is that of a host which can't check a token just now, or of a tool.
	MaxLeavingWait = time.Second / 2
	// maxLosses bounds how often a call is resumed, in case every new connection breaks too.
	maxLosses = 1000
)

// Resumer follows one call from host to host. A call that may have begun is only asked for, until a host
// proves that it never began. Any other call is sent again.
type Resumer struct {
	Sent   time.Time // when the last request that may have begun the call was sent
	Losses int       // how many hosts have died with the call, or have left it

	lost     error // the error of the request at Sent; nil: no host has the call
	lastLoss time.Time
}

// Setback is a request's failure, with what only its sender knows.
type Setback struct {
	Err error
	// Wait is for how long after a loss the next host is waited for.
	Wait time.Duration
	// HasChunks says that the caller has got a part of the answer.
	HasChunks bool
	// MayReconnect says that Err is that of the sender's own connection, which may yet reach the next host.
	MayReconnect bool
	// HostHasLeft says that the request went to a host that has since left its calls to the next host.
	HostHasLeft bool
}

// Step is what follows a [Setback].
type Step uint8

// The steps. The next request is a [Resumption] if [Resumer.MayHaveBegun].
const (
	GiveUp Step = iota // with [Resumer.Failure]
	SendNow
	SendLater // after [Resumer.Pause]
)

// Next notes what a setback has shown, and says what follows. It doesn't block.
func (r *Resumer) Next(s Setback) Step {
	e := errdefs.Of(s.Err)
	switch {
	case r.isLoss(e, s):
		if r.lost == nil && e.MayHaveRun {
			r.lost = s.Err
		}
		r.lastLoss = time.Now()
		r.Losses++
		if r.Losses <= maxLosses {
			return SendLater
		}
	case r.hasNeverBegun(e, s):
		r.lost, r.Sent = nil, time.Now()
		return SendNow
	case r.isAway(e, s) && time.Since(r.lastLoss) <= s.Wait:
		return SendLater
	}
	return GiveUp
}

// MayHaveBegun reports whether a lost host may have begun the call.
func (r *Resumer) MayHaveBegun() bool { return r.lost != nil }

// Pause grows with the time since the last loss, because in a cluster each request has a node ask all others.
func (r *Resumer) Pause(least, most time.Duration) time.Duration {
	return min(least+time.Since(r.lastLoss)/16, most)
}

// Failure returns the error of a call whose last request has failed with err. If asking for a lost call has
// failed, that is the error with which the call was lost, unless err has one of the reasons in told.
func (r *Resumer) Failure(err error, told ...errdefs.Reason) error {
	e := errdefs.Of(err)
	isOwnEnd := e.Where.Tool != "" && !isOfAsking(e)
	switch {
	case r.lost == nil || isOwnEnd:
		return err
	case !slices.Contains(told, e.Reason):
		return r.lost
	case e.Reason == errdefs.Cancelled || e.Reason == errdefs.Deadline:
		return HasBegun(err)
	}
	return err
}

// isLoss reports whether a host had the request, and has died or left the call to the next host.
func (r *Resumer) isLoss(e *errdefs.Error, s Setback) bool {
	switch {
	case e.Exception != nil, e.Ran && !e.MayHaveRun: // It's the tool's own outcome.
		return false
	case e.Reason == errdefs.HostUnreachable && e.RetryAfter > 0 && e.RetryAfter <= MaxLeavingWait && !e.Ran:
		return true
	case e.Reason == errdefs.Draining:
		return s.HostHasLeft
	}
	// A call can end with these errors itself. Asking for it then gives the same error again.
	isNew := r.lost == nil || s.MayReconnect
	return isNew && e.MayHaveRun && (e.Reason == errdefs.HostUnreachable || e.Reason == errdefs.SessionMoved)
}

// hasNeverBegun reports whether the next host has proven that the lost request never began the call.
func (r *Resumer) hasNeverBegun(e *errdefs.Error, s Setback) bool {
	return r.lost != nil && !s.HasChunks && e.Reason == errdefs.CallNotFound && time.Since(r.Sent) < e.Horizon
}

// isAway reports whether the call's host wasn't reached: by the sender, or by a node that was asked for
// the call. A node says that while it has no majority, or the call's node doesn't answer.
func (r *Resumer) isAway(e *errdefs.Error, s Setback) bool {
	whileAsking := r.lost != nil && isOfAsking(e)
	if e.Reason == errdefs.HostUnreachable {
		return whileAsking || s.MayReconnect
	}
	return whileAsking && (e.Reason == errdefs.NoQuorum || e.Reason == errdefs.Draining)
}
