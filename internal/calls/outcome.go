package calls

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// NeverReached reports whether err says that nothing has run, and that the worker takes no calls any
// more. Then the call may be offered to another worker.
func NeverReached(err error) bool {
	r := errdefs.ReasonOf(err)
	return (r == errdefs.WorkerCrashed || r == errdefs.WorkerHung || r == errdefs.Draining) && !errdefs.MayHaveRun(err)
}

// Refused reports whether err says that there was no room or no right to run the call, and that it hasn't run.
func Refused(err error) bool {
	isOfClass := errors.Is(err, errdefs.ErrUnavailable) || errors.Is(err, errdefs.ErrExhausted) || errors.Is(err, errdefs.ErrFenced)
	return isOfClass && !errdefs.MayHaveRun(err)
}

// ErrCutOff is the cause of a host_unreachable for a node that is up, so that only another node can reach it.
var ErrCutOff = errors.New("the network between two nodes is cut")

type sentAtKey struct{}

// AboutRequestSentAt makes ctx ask whether a node is reached on the way that a request has taken at that time.
func AboutRequestSentAt(ctx context.Context, at time.Time) context.Context {
	return context.WithValue(ctx, sentAtKey{}, at)
}

// WasSentBefore reports whether ctx asks about a request that was sent before t.
func WasSentBefore(ctx context.Context, t time.Time) bool {
	at, isSet := ctx.Value(sentAtKey{}).(time.Time)
	return isSet && at.Before(t)
}

// OwnerChanged reports whether err says that the call's session has moved, or that its node is gone.
func OwnerChanged(err error) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest say nothing about where to go
	case errdefs.HostUnreachable, errdefs.SessionMoved, errdefs.Fenced, errdefs.NodeRemoved:
		return true
	}
	return false
}

// Interrupted reports whether a run was ended by what happened to its node. Callers take such an
// error for a reason to try again.
func Interrupted(err error) bool {
	if err == nil {
		return false
	}
	if e := errdefs.Of(err); e.Ran && (e.RetryAfter > 0 || e.Response != nil) { // the tool has chosen this answer
		return false
	}
	return OwnerChanged(err) || errdefs.ReasonOf(err) == errdefs.Draining
}

// MayBeElsewhere reports whether another node may have the pool or tool that this node lacks.
func MayBeElsewhere(err error) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest would be the same there
	case errdefs.PoolNotFound, errdefs.ToolNotFound, errdefs.StartFailed, errdefs.PoolStarting:
		return !errdefs.Of(err).Ran
	}
	return false
}

// MayTryNextNode reports whether a node has refused a call that another node may take.
func MayTryNextNode(err error) bool {
	if errdefs.MayHaveRun(err) {
		return false
	}
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest would be the same elsewhere
	case errdefs.HostUnreachable, errdefs.Draining, errdefs.NodeRemoved, errdefs.Fenced, errdefs.CircuitOpen, errdefs.QueueFull, errdefs.NoWorkers:
		return true
	}
	return MayBeElsewhere(err)
}

// HasBegun returns a copy of err that says that the call may have run.
func HasBegun(err error) error {
	e := *errdefs.Of(err)
	e.MayHaveRun = true
	return &e
}

// AfterEarlierRuns turns the error of a call's last attempt, which may be nil, into that of the whole call.
func AfterEarlierRuns(err error, mayHaveRun bool) error {
	if err == nil || !mayHaveRun || errdefs.MayHaveRun(err) {
		return err
	}
	return HasBegun(err)
}

// MarkRun sets Ran on an error that only a tool's run can have caused. Host tools don't set it
// themselves, and workers in other languages needn't.
func MarkRun(err error) error {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest come from a tool or its result
	case "", errdefs.InvalidArguments, errdefs.ToolNotFound, errdefs.Deadline, errdefs.Cancelled:
		return err
	}
	e := *errdefs.Of(err)
	if e.Ran || e.NotBegun || e.MayHaveRun || Refused(err) {
		return err
	}
	e.Ran = true
	return &e
}

// CheckSameRun refuses to continue a stream with the chunks of another run. Zero is a run that isn't known.
func CheckSameRun(former, now uint64) error {
	if former == now || former == 0 || now == 0 {
		return nil
	}
	e := errdefs.New(errdefs.OutcomeUnknown, "the rest of this stream was lost, and its id has run again for another caller")
	e.MayHaveRun = true
	e.Hint = "discard the chunks so far, and repeat the id to read the new run from its beginning"
	return e
}

// EndedBy reports whether ctx is the cause of err. A worker stops a run a moment before its deadline.
func EndedBy(ctx context.Context, err error) bool {
	const moment = 100 * time.Millisecond
	deadline, hasDeadline := ctx.Deadline()
	isNear := hasDeadline && time.Until(deadline) < moment
	return err != nil && (ctx.Err() != nil || (isNear && errdefs.ReasonOf(err) == errdefs.Deadline))
}
