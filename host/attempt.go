package host

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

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
	resumable  bool                        // it counts in Handover.resumables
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
	counts := &a.call.host.handover.detaching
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
	a.call.host.handover.leaveResumable(a.resumable)
	a.call.host.life.Exit()
}

// isRemote reports whether the attempt was forwarded. A nil attempt wasn't.
func (a *attempt) isRemote() bool { return a != nil && a.place != nil }

// node is the node that the attempt was made on; here is this node.
func (a *attempt) node(here string) string {
	if a.isRemote() {
		return a.place.Node
	}
	return here
}
