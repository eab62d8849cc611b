package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// tries counts the attempts of a call.
type tries struct {
	offers  int // workers that the call was offered to
	reruns  int // runs of an idempotent call after a crash; each allows one more offer
	pauses  int // pauses before an offer, which grow
	lookups int // searches for the node that has the call's session or tool

	revoked     bool          // a worker has given the call back, and no other has it yet
	leaseLostAt time.Duration // when the call first found this node without a lease, on the host's clock; zero: the node has a lease
}

// mayOffer reports whether the call may be offered to another worker.
func (c *Call) mayOffer() bool {
	return c.tries.offers < c.target.pool.Config().Retry.Attempts+c.tries.reruns
}

// pause waits before the next attempt, and reports whether there may be one. There's none
// when the attempts are used up, when the breaker is open, and when the call's time would
// be over before the end of the pause. atOnce skips the pause: a call that meets a dead
// worker for the first time has had its turn in the queue, and would lose it by waiting.
func (c *Call) pause(ctx context.Context, worker driver.WorkerID, err error, atOnce bool) bool {
	p := c.target.pool
	if !c.mayOffer() || p.RefusesCall(c.probe.Load()) != nil {
		return false
	}
	var d time.Duration
	if !atOnce {
		d = p.Config().Retry.Delay(c.tries.pauses)
		c.tries.pauses++
	}
	if !time.Now().Add(d).Before(c.ctx.deadline) {
		return false
	}
	p.NoteRetry(worker, errdefs.ReasonOf(err), fmt.Sprintf("call %s of tool %s, attempt %d after %s", c.id, c.req.Tool, c.tries.offers+1, d))
	return d == 0 || c.host.life.Sleep(ctx, d)
}

// retry makes another attempt when the worker never ran the call, or when it crashed or
// hung and the call is idempotent. Among several nodes it also does so when the session, or
// the node that had the call, is gone. When there's no further attempt, the caller gets the
// last attempt's error.
func (c *Call) retry(ctx context.Context, a *attempt, err error) bool {
	again := c.retryStart
	mayMixRuns := c.req.Skip > 0 && c.idempotent()
	if again == nil || mayMixRuns || !c.mayRerun(a, err) {
		return false
	}
	a.releaseIfDone()
	if a.isRemote() || c.mayRetryElsewhere(err) {
		a.run.Cancel(err)
		return c.host.routes.pause(ctx, &c.tries) && again(ctx) == nil
	}
	const afterAPause = false
	return c.pause(ctx, a.grant.Member().ID(), err, afterAPause) && again(ctx) == nil
}

// noteMessage ends the retries of a call that has given a message. A claimed call can still be read on
// from its next chunk.
func (c *Call) noteMessage(m driver.Message) {
	if !c.isClaimed {
		c.retryStart = nil
	} else if m.Progress == nil {
		c.req.Skip++
	}
}

// isRevocable reports whether the call can be placed again if a worker gives it back. Large
// arguments gain nothing from being sent to a worker early.
func (c *Call) isRevocable() bool {
	const maxPayload = 16 << 10
	t := c.target.tool
	return c.isAwaited() && c.began == 0 && c.retryStart != nil && c.req.PayloadSize() <= maxPayload && !t.Stream && t.Cancel != "kill"
}

// requeue places a call again that its worker has given back. That's no further attempt.
func (c *Call) requeue(ctx context.Context, a *attempt) error {
	if c.retryStart == nil {
		return errdefs.New(errdefs.Protocol, "the worker has given back a call that it had begun")
	}
	if err := c.host.life.Enter(lifetime.WhileDraining); err != nil { // a drain waits for the call between its attempts
		return err
	}
	defer c.host.life.Exit()
	a.releaseIfDone()
	c.tries.offers--
	c.tries.revoked = true
	defer func() { c.tries.revoked = false }()
	return c.retryStart(ctx)
}

// lastTurn is the session's turn that the call's latest attempt had; nil: none.
func (c *Call) lastTurn() *sessions.Turn {
	if a := c.attempt.Load(); a != nil {
		return a.turn
	}
	return nil
}

// mayRetryElsewhere reports whether err says that the call should be tried on another node.
// A forwarded call is never forwarded again.
func (c *Call) mayRetryElsewhere(err error) bool {
	return c.host.routes != nil && !c.isForwarded && calls.OwnerChanged(err)
}

// mayRerun reports whether the call may run again after err, and counts a rerun. A node
// that the call was forwarded to has done its own retries: then only the loss of that node,
// or of the session there, is a reason.
func (c *Call) mayRerun(a *attempt, err error) bool {
	if a.isRemote() {
		return calls.OwnerChanged(err) && c.idempotent() && c.rerun()
	}
	if calls.NeverReached(err) {
		return true
	}
	if c.mayRetryElsewhere(err) && !errdefs.MayHaveRun(err) {
		return true
	}
	if errors.Is(err, sandbox.ErrReplaced) {
		return c.idempotent() && c.rerun()
	}
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest were the call's own fault
	case errdefs.WorkerCrashed, errdefs.WorkerHung:
		return c.idempotent() && c.rerun()
	}
	return c.mayRetryElsewhere(err) && c.idempotent() && c.rerun()
}

// rerun counts another run of a call that may have run, and returns false when
// Barrier.Retries are used up.
func (c *Call) rerun() bool {
	most := 1
	if p := c.target.pool; p != nil {
		most = p.Config().Barrier.Retries
	}
	if c.tries.reruns >= most {
		return false
	}
	c.tries.reruns++
	return true
}

// idempotent reports whether the request or the tool says that the call may run twice.
func (c *Call) idempotent() bool {
	return c.req.Idempotent || (c.target.tool != nil && c.target.tool.Idempotent)
}

// markFenced turns the error of a forwarded call into fenced when its worker was killed
// because this node doesn't own the session any more. The node that forwarded the call then
// looks for the new owner.
func (c *Call) markFenced(ctx context.Context, err error) error {
	r := c.host.routes
	if r == nil || !c.isForwarded || c.req.Session == "" || errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
		return err
	}
	owner, _, unknown := r.owners.Owner(ctx, c.req.Session)
	if unknown == nil && r.owners.OfSession(ctx, c.req.Session, owner) == sessions.OwnedHere {
		return err
	}
	e := errdefs.Wrap(errdefs.Fenced, err, "the session isn't this node's any more")
	e.MayHaveRun = errdefs.MayHaveRun(err)
	e.Where = errdefs.Of(err).Where
	return e
}
