package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// toolTimeoutMargin is how much later than the worker the host ends a run that is beyond
// its tool's own timeout. So the worker's error comes first, unless the tool doesn't stop.
const toolTimeoutMargin = 250 * time.Millisecond

// awaitEnd waits until the run is done or must be cancelled. It returns the cause for
// cancelling the run, or nil if the run is done.
func (a *attempt) awaitEnd(ctx context.Context) *errdefs.Error {
	if a.goesOnWithID() {
		a.call.host.handover.detaching.withID.Add(1)
		defer a.call.host.handover.detaching.withID.Add(-1)
	}
	if a.grant != nil && a.call.target.tool.Timeout > 0 {
		return a.awaitTimeout(ctx, a.call.target.tool.Timeout)
	}
	return a.awaitOr(ctx, nil)
}

// awaitTimeout is awaitEnd for a tool with a timeout of its own.
func (a *attempt) awaitTimeout(ctx context.Context, timeout time.Duration) *errdefs.Error {
	timer := time.NewTimer(a.grant.TimeLeft(a.onWorker, timeout+toolTimeoutMargin, 0))
	defer timer.Stop()
	for {
		cause := a.awaitOr(ctx, timer.C)
		if cause != errOverdue {
			return cause
		}
		// A call that had to wait for its slot in the worker began later.
		ran, _ := a.grant.SlotTime(a.began, a.call.host.clock(), a.call.host.epoch)
		left := a.grant.TimeLeft(a.onWorker, timeout+toolTimeoutMargin, ran)
		if left <= 0 {
			return toolOverran(timeout)
		}
		timer.Reset(left)
	}
}

// awaitOr is awaitEnd that also returns errOverdue, once overdue gives a time.
func (a *attempt) awaitOr(ctx context.Context, overdue <-chan time.Time) *errdefs.Error {
	for {
		select {
		case <-a.run.Done():
			return nil
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while the tool ran")
		case <-a.turn.Terminated():
			if !a.grant.TakeBack() {
				return a.turn.WhyTerminated()
			}
		case <-a.leaseOver():
			if a.turn.LostLease() && !a.grant.TakeBack() {
				return driver.NoLease()
			}
		case <-a.stopping():
			return driver.Draining()
		case <-a.callsCut():
			if a.call.host.life.IsOutdated(a.grant.Pool().Name()) {
				return driver.Draining()
			}
			return poolset.Removed(a.grant.Pool())
		case <-overdue:
			return errOverdue
		}
	}
}

// awaitStop gives a cancelled run some time to end, unless the host stops.
func (a *attempt) awaitStop(most time.Duration) {
	select {
	case <-a.run.Done():
	case <-a.call.host.life.Stopping():
	case <-time.After(most):
	}
}

// callsCut is nil for a run that no worker of this node has.
func (a *attempt) callsCut() <-chan struct{} {
	if a.grant == nil {
		return nil
	}
	return a.call.host.pools.CallsCut(a.grant.Pool())
}

// leaseOver is nil for a named call, which no other node could run. Its worker stays frozen until the
// lease returns, or is killed.
func (a *attempt) leaseOver() <-chan struct{} {
	if a.call.req.Named && !a.call.idempotent() {
		return nil
	}
	return a.turn.LeaseOver()
}

var errOverdue = errdefs.New(errdefs.Deadline, "the tool's timeout has passed")

// toolOverran is the error of a run beyond its tool's own timeout, in the worker's words.
func toolOverran(timeout time.Duration) *errdefs.Error {
	e := errdefs.New(errdefs.Deadline, "the tool ran for its own timeout of %g s, and was stopped", timeout.Seconds())
	e.Hint = "the adapter sets this timeout for the tool; the caller's deadline can't extend it"
	return e
}
