package host

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/carry"
	"github.com/snakepit-go/snakepit/host/internal/durability"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/tracing"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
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
}

// attempt is one try to run a call. It holds a slot, the session's turn and a place among
// the work that a stop waits for, until its run is done.
type attempt struct {
	call       *Call
	run        driver.Running
	onWorker   driver.Run    // the same as run, if that has a grant
	grant      *pool.Grant   // nil for a host tool, and on another node
	place      *driver.Place // where the call runs on another node, or for another caller; nil: the run is its own
	began      time.Duration
	turn       *sessions.Turn
	atHome     bool
	resumable  bool                        // it counts in Host.resumables
	outlasts   bool                        // it's a carried leg or a stored job on another node, which needs nothing of this engine
	onRelease  func()                      // called by release; may be nil
	reopen     func(context.Context) error // set for a caller that has joined another caller's named call
	wasCut     atomic.Bool                 // the host has ended its stream for an old sandbox
	released   sync.Once
	checkpoint *durability.Pending // what the answer waits for; set by release; nil: nothing
	span       *tracing.Span       // of a run on a worker; nil: none

	checkpointSpan *tracing.Span // set with checkpoint, if the call is sampled

	sparedUntil time.Time // see callids.Resumed

	whole       context.Context          //nolint:containedctx // the call's, for a watch that starts late
	unwatchedAt *atomic.Pointer[attempt] // its place in Host.unwatched; nil: add was never called for it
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
			return c.locate(c.host.resumables.Explain(err))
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
	err = c.failure(ctx, c.markFenced(ctx, c.host.resumables.Explain(err)))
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
		c.reportFailure(err)
	} else if err != nil && !c.attempt.Load().isRemote() && !c.isLookup() {
		c.host.refused.Add(errdefs.ReasonOf(err))
		c.reportFailure(err)
	}
	if err != nil {
		c.attempt.Load().countError(err)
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

// hasTarget reports whether resolveTarget has found a tool on this node.
func (c *Call) hasTarget() bool { return c.target.pool != nil || c.target.host != nil }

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

// startWatch starts the goroutine of watch.
func (a *attempt) startWatch() { a.call.host.life.Go(func() { a.watch(a.whole) }) }

// watch holds what the attempt occupies until its run is done, and makes sure that this
// happens soon after ctx ends, or the tool's own timeout.
//
// The slot is held until the tool has stopped, not until its caller has left. A cancelled
// Python loop goes on for a while, and another call in its slot would be a second call on a
// worker with one thread. When the tool goes on beyond CancelGrace, Reclaim kills the
// worker.
func (a *attempt) watch(ctx context.Context) {
	defer a.release()
	counts := &a.call.host.detaching
	if a.grant != nil && !a.goesOnWithID() {
		counts.others.Add(1)
		defer counts.others.Add(-1)
	}
	cause := a.awaitEnd(ctx)
	if cause == nil {
		return
	}
	if a.staysOnOtherNode() && cause.Reason == errdefs.Draining && pool.IsDone(a.call.host.life.CallsLeft()) {
		return // The run still ends with ctx.
	}
	a.cancel(cause)
	a.awaitCutStream()
	if a.grant != nil {
		a.awaitSpared()
		a.reclaim(ctx)
	}
	<-a.run.Done()
}

// reclaim kills the worker of a cancelled run that doesn't stop.
func (a *attempt) reclaim(ctx context.Context) {
	end, grace := a.grant.Reclaim, a.grant.Pool().Config().CancelGrace
	if a.call.target.tool.Cancel == "kill" {
		end, grace = a.grant.EndAtOnce, 0
	}
	a.call.host.sessions.AwaitLastSaves(sessions.OverdueCall{Run: a.run, Grant: a.grant, Session: a.session(), Grace: grace})
	end(ctx, a.run, a.call.req.Tool, a.call.locate)
}

// cancel cancels the run with an error that says where the call was and that it may have
// run.
func (a *attempt) cancel(cause *errdefs.Error) {
	e := a.call.locate(cause)
	e.MayHaveRun = true
	a.run.Cancel(e)
}

// releaseIfDone releases the attempt at once when its run is done, so that the next call
// doesn't wait for watch's goroutine. Otherwise it starts that goroutine, if there is none yet.
func (a *attempt) releaseIfDone() {
	unwatched := a.leaveUnwatched()
	if pool.IsDone(a.run.Done()) {
		a.release()
	} else if unwatched {
		a.startWatch()
	}
}

// release frees the slot, passes the session's turn on, and lets a stop go on, once. It returns
// only when that is done, so whoever has the result finds the slot free.
func (a *attempt) release() { a.released.Do(a.free) }

func (a *attempt) free() {
	if a.grant != nil {
		if s := a.session(); s.UsesMemory() {
			a.checkpoint = a.endInMemory(s)
		}
		a.grant.CheckOutcome(a.onWorker, a.call.probe.Swap(0))
		a.countRun()
		a.finishSpan()
		a.grant.Release()
	}
	if a.onRelease != nil {
		a.onRelease()
	}
	a.turn.PassAfter(a.onWorker)
	a.call.host.leaveResumable(a.resumable)
	a.call.host.life.Exit()
}
