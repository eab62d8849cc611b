package host

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Call is one run of a tool. Only one goroutine at a time calls Recv, and only one calls
// Send or CloseSend. The other methods are safe for concurrent use.
type Call struct {
	host               *Host
	id                 string
	req                driver.Request
	op                 calls.Op // what req did when it arrived
	target             target
	ctx                callContext        // of a detached call, only its deadline counts
	hasDefaultDeadline bool               // the deadline is call_timeout's or stream_timeout's
	isForwarded        bool               // another node has forwarded the call, so it isn't forwarded again
	isCarriedLeg       bool               // its caller's connection stays with this process in an upgrade
	spilled            bool               // it was offered to another node because too many calls wait here
	isClaimed          bool               // its id is claimed before it runs, so this node may send it again
	digest             uint64             // is driver.Forwarded.Digest, or that of a named call's own run
	runNumber          uint64             // is driver.Place.Run, for that run
	endDetached        context.CancelFunc // ends the context of a detached call; nil for any other
	attempt            atomic.Pointer[attempt]
	arrived            time.Duration             // when the call arrived; arrived and began are on the host's clock
	began              time.Duration             // the first start on a worker; zero: none yet
	span               *tracing.Span             // nil: the call isn't sampled
	borrowsSpan        bool                      // span is that of the first caller of this run, who finishes it
	poolOfRun          atomic.Pointer[pool.Pool] // set for that first caller
	carried            *carry.Call               // set: the methods ask that call, and only id and target are filled in

	ended      atomic.Bool
	err        error                           // returned by Recv after the end; accessed by Recv's goroutine alone
	retryStart func(ctx context.Context) error // starts another attempt; nil: there can be none
	tries      tries                           // accessed by Open, and then by Recv
	probe      atomic.Uint64                   // the breaker's round, if the call is its probe; zero: it isn't

	checkpointTime atomic.Int64 // the time.Duration by which its session's checkpoint has delayed the answer
}

// ID names the call in logs and errors.
func (c *Call) ID() string { return c.id }

// Tool describes the tool that the call runs.
func (c *Call) Tool() driver.Tool { return *c.target.tool }

// Pool is the pool whose tool the call runs; empty for a host tool.
func (c *Call) Pool() string {
	if c.target.pool == nil {
		return ""
	}
	return c.target.pool.Name()
}

// Worker is the worker that runs the call; empty for a host tool.
func (c *Call) Worker() driver.WorkerID {
	if c.carried != nil {
		return c.Place().Worker
	}
	a := c.attempt.Load()
	switch {
	case a.grant != nil:
		return a.grant.Member().ID()
	case a.place != nil:
		return a.place.Worker
	}
	return ""
}

// Home reports whether the call runs on its session's home, the worker that holds what the
// session keeps in memory. It's true for a call without a session.
func (c *Call) Home() bool {
	if c.carried != nil {
		return c.Place().Home
	}
	return c.attempt.Load().atHome
}

// Recv blocks until the next message: progress and chunks, then the result, with Last set.
// When ctx ends first, or the call's own context, the call is cancelled. After the end Recv
// returns the error again, or io.EOF after a result.
func (c *Call) Recv(ctx context.Context) (driver.Message, error) {
	if c.carried != nil {
		return c.carried.Recv(ctx)
	}
	if c.err != nil {
		return driver.Message{}, c.err
	}
	for {
		a := c.attempt.Load()
		m, err := a.run.Recv(ctx)
		m, err = a.checkSandbox(ctx, m, err)
		if err == nil {
			m, err = c.inCallersForm(m)
		}
		if err == nil && !m.Last {
			c.noteMessage(m)
			c.countOutput(m)
			return m, nil
		}
		if err != nil {
			if err = c.afterError(ctx, a, err); err == nil {
				continue
			}
		}
		if a.session().UsesMemory() {
			m, err = a.awaitCheckpoint(ctx, m, err)
			a.noteUnanswered(err)
		}
		c.countOutput(m)
		c.end(err)
		a.releaseIfDone()
		return m, err
	}
}

// afterError starts another attempt, or returns the error that the call ends with.
func (c *Call) afterError(ctx context.Context, a *attempt, err error) error {
	if errors.Is(err, driver.ErrRevoked) {
		if err = c.requeue(ctx, a); err != nil {
			return c.locate(c.host.handover.resumables.Explain(err))
		}
		return nil
	}
	if a.mayTakeOver(err) {
		a.run.Cancel(err)
		return a.reopen(ctx)
	}
	a.grant.NoteCrash(err)
	err = a.distrustRefusal(a.grant.AttributeKill(err))
	if c.retryStart != nil && c.mayRepeatID(err) {
		return c.repeatID(ctx, a, err)
	}
	if c.retry(ctx, a, err) {
		a.countError(err)
		return nil
	}
	if !a.isRemote() { // the node that has the tool has marked its error
		err = calls.MarkRun(a.markOwnRefusal(err))
	}
	err = c.failure(ctx, c.markFenced(ctx, c.host.handover.resumables.Explain(err)))
	a.run.Cancel(err)
	return err
}

// isAwaited reports whether the caller does nothing but wait for the result.
func (c *Call) isAwaited() bool { return c.req.Awaited && !c.req.Stream && !c.req.Input }

// failure completes an error: which deadline has passed, where the call was, and that the
// tool may have run.
func (c *Call) failure(ctx context.Context, err error) error {
	var own *errdefs.Error
	if errdefs.FromContext(err) && !errors.As(err, &own) {
		err = errdefs.Ended(ctx, "while the tool ran")
	}
	e := c.locate(errdefs.WithCause(ctx, err))
	if leavesIDFree := c.req.Named && e.NotBegun; errdefs.FromContext(e) && !leavesIDFree {
		e.MayHaveRun = true
	}
	if c.hasDefaultDeadline && e.Reason == errdefs.Deadline && e.Hint == "" && !c.isExtended() {
		e.Hint = "the call has no deadline of its own, so " + c.host.of(c.isLong()).name + " was its"
	}
	return e
}

// locate adds to an error where the call was.
func (c *Call) locate(err error) *errdefs.Error { return errdefs.Locate(err, c.where()) }

func (c *Call) where() errdefs.Where {
	w := errdefs.Where{Node: c.host.cfg.Node, Pool: c.req.Pool, Session: string(c.req.Session), Tool: names.Cut(c.req.Tool), Call: c.id}
	if c.target.pool != nil {
		w.Pool = c.target.pool.Name()
	}
	if a := c.attempt.Load(); a != nil {
		w.Worker = string(c.Worker())
		w.Node = a.node(w.Node)
	}
	return w
}

// end counts the call and releases its context and timer.
func (c *Call) end(err error) {
	c.err = err
	if err == nil {
		c.err = io.EOF
	}
	c.count(err)
	c.cancel()
}

func (c *Call) cancel() {
	c.ctx.end()
	if c.endDetached != nil {
		c.endDetached()
	}
}

// count counts the call at its pool, once, by the outcome that its caller sees. So the
// received calls of a pool are always the sum of its successful, failed and open ones,
// whatever retries there were.
func (c *Call) count(err error) {
	if c.ended.Swap(true) {
		return
	}
	if c.span != nil && !c.borrowsSpan {
		c.finishSpan(err)
	}
	if c.target.pool == nil && c.namesRelay() {
		return
	}
	if tell := c.host.cfg.OnCall; tell != nil && !c.isForwarded {
		tell(c.where(), c.host.clock()-c.arrived, err)
	}
	if p := c.target.pool; p != nil {
		now := c.host.clock()
		p.Calls().End(c.arrived, c.began, now, err)
		p.ToolCalls().End(c.target.tool.Name, c.began, now, err)
		c.record(now, err)
	} else if !c.isLookup() {
		c.countWithoutPool(err)
	}
	if err != nil {
		c.attempt.Load().countError(err)
	}
}

// countWithoutPool counts a call that was refused, that a host tool has run, or that ran elsewhere. The place that has
// run a call records it, unless that place was lost.
func (c *Call) countWithoutPool(err error) {
	isRemote := c.attempt.Load().isRemote()
	if err != nil && !isRemote {
		c.host.refused.Add(errdefs.ReasonOf(err))
	}
	if !isRemote || (err != nil && calls.Interrupted(err)) {
		c.record(c.host.clock(), err)
	}
}

// isLookup reports whether another node asks for the result of a call id. Most nodes don't have
// the id, so count doesn't take a failed lookup for a refusal.
func (c *Call) isLookup() bool { return c.isForwarded && !c.op.MayRun() }

// Send hands one chunk to a tool that takes them, and blocks while the tool doesn't read.
// It fails with invalid_arguments when the request didn't set Input, and after the call has
// ended.
func (c *Call) Send(ctx context.Context, payload []byte) error {
	if c.carried != nil {
		return c.carried.Leg().Send(ctx, payload)
	}
	if !c.req.Input {
		return c.locate(errNoInput())
	}
	if err := c.target.checkPayload(len(payload)); err != nil {
		return c.locate(err)
	}
	if err := c.attempt.Load().run.Send(ctx, payload); err != nil {
		return c.failure(ctx, err)
	}
	c.countInput(payload)
	return nil
}

// CloseSend says that no more chunks follow.
func (c *Call) CloseSend() error {
	if c.carried != nil {
		return c.carried.Leg().CloseSend()
	}
	if !c.req.Input {
		return nil
	}
	if err := c.attempt.Load().run.CloseSend(); err != nil {
		return c.locate(err)
	}
	return nil
}

// Close cancels the call if it hasn't ended, and doesn't wait for it: the slot stays taken
// until the tool has stopped. It may be called any number of times. A session's own worker
// that doesn't read its requests can delay it by a quarter of a second.
func (c *Call) Close() {
	if c.carried != nil {
		c.carried.Close()
		return
	}
	if c.ended.Load() {
		return
	}
	cause := errdefs.New(errdefs.Cancelled, "the caller left")
	cause.MayHaveRun = true
	c.leave(cause)
}

// leave cancels the call for a caller that doesn't read it any more.
func (c *Call) leave(cause *errdefs.Error) {
	if c.ended.Load() {
		return
	}
	cause = c.locate(cause)
	c.count(cause)
	a := c.attempt.Load()
	a.run.Cancel(cause)
	c.cancel()
	a.noteUnanswered(cause)
}

func errNoInput() error {
	return errdefs.New(errdefs.InvalidArguments, "the call takes no chunks")
}

// Place says where the call runs, for the answer to the node that has forwarded it.
func (c *Call) Place() driver.Place {
	if c.carried != nil {
		return c.carried.Leg().Place()
	}
	a := c.attempt.Load()
	if a.place != nil {
		return *a.place
	}
	p := driver.Place{Node: c.host.cfg.Node, Worker: c.Worker(), Home: a.atHome, Run: c.runNumber}
	if a.turn != nil {
		p.Epoch = a.turn.CurrentEpoch()
	}
	return p
}
