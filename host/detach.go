package host

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// settledFor is how long only calls with ids must be left, and none of them may ask the host for anything,
	// before a host detaches. So a short call is answered, and a call that asks all the time is waited for.
	settledFor = 200 * time.Millisecond
	// pauseWait bounds the last wait for a moment in which no worker asks the host for anything.
	pauseWait = time.Second
	// detachPoll is the time between two looks at the counts below.
	detachPoll = 5 * time.Millisecond
)

// detachCounts are what a host that detaches waits for.
type detachCounts struct {
	withID atomic.Int64 // watched attempts for which goesOnWithID holds, until they end or are cancelled
	others atomic.Int64 // the other watched attempts on workers, until their tools have stopped

	asked, answered atomic.Uint64 // requests of workers: for host tools, and for the state
}

// Detach is Leave for a host whose successor hasn't started yet, and may have other code. Run then leaves
// the calls with ids to that successor, gives the other calls ShutdownTimeout, and checkpoints each session that
// runs no call. Queued jobs go to [Handover.PassedJobs].
func (o *Handover) Detach() { o.host.life.Detach(o.host.cfg.ShutdownTimeout) }

// goesOnWithID reports whether the attempt is a named call that its worker keeps for the next host, or only reads
// a call with an id, on this node or another.
func (a *attempt) goesOnWithID() bool {
	c := a.call
	if a.grant != nil {
		return c.keep(a.grant) == driver.KeepNamed
	}
	return a.place != nil && c.op != calls.Run && c.host.cfg.ResumeWait > 0
}

// stopping is closed when the host's end cancels the attempt.
func (a *attempt) stopping() <-chan struct{} {
	if a.goesOnWithID() {
		return a.call.host.life.Stopping()
	}
	return a.call.host.life.StoppingWithoutID()
}

// staysOnOtherNode reports whether the attempt's run is another node's, and gets no cancel from a host that leaves its calls.
func (a *attempt) staysOnOtherNode() bool {
	isForwarded := a.grant == nil && a.goesOnWithID() && a.node(a.call.host.cfg.Node) != a.call.host.cfg.Node
	return a.outlasts || (isForwarded && a.call.host.life.IsDetaching())
}

// whenSettled returns the test whether a host that detaches has waited for long enough. It's called repeatedly.
func (o *Handover) whenSettled() func() bool {
	counts, since := &o.detaching, time.Now()
	var lastAsked uint64
	return func() bool {
		asked := counts.asked.Load()
		if asked != lastAsked || asked != counts.answered.Load() || o.host.life.Inside() != counts.withID.Load() {
			lastAsked, since = asked, time.Now()
		}
		if time.Since(since) < settledFor {
			return false
		}
		since = time.Now()
		return !slices.ContainsFunc(o.host.sessions.EndingWorkers(), func(w poolstatus.Worker) bool { return w.Busy > 0 })
	}
}

// detach is drain for a host that was told to Detach. It ends with the calls left to the next host.
func (o *Handover) detach(ctx context.Context) {
	counts := &o.detaching
	o.host.life.Advance(lifetime.Draining)
	isSettled := o.whenSettled()
	pollUntil(ctx, o.host.cfg.ShutdownTimeout, func() bool { return o.host.life.Inside() == 0 || isSettled() })
	o.host.callIDs.PassJobsOn()
	if o.host.life.Inside() > counts.withID.Load() {
		o.cutCallsWithoutID(ctx)
	}
	o.host.sessions.EmptyEndingWorkers(ctx)
	for before := int64(-1); before != counts.withID.Load(); { // The session of a call that has ended meanwhile needs a checkpoint.
		before = counts.withID.Load()
		o.host.sessions.SealIdleMemory(ctx)
		// A request that is under way when the host leaves fails, and mostly its call with it.
		pollUntil(ctx, pauseWait, func() bool { return counts.answered.Load() == counts.asked.Load() })
	}
	o.closeForNextHost()
}

// cutCallsWithoutID empties the queues, cancels the running calls that can't go on, and waits for their tools.
// A tool that doesn't stop within CancelGrace takes its worker with it, so the other sessions are saved first. That
// worker must not be left, because the next host would take the tool's slot for free.
func (o *Handover) cutCallsWithoutID(ctx context.Context) {
	o.host.log.Warn("calls that can't go on under the next host are cut short", "after", o.host.cfg.ShutdownTimeout)
	grace := o.host.closePools()
	o.host.sessions.SealIdleMemory(ctx)
	o.host.life.CutCallsWithoutID()
	pollUntil(ctx, grace+pool.KillWait, func() bool { return o.detaching.others.Load() == 0 })
}

// pollUntil blocks until something holds, for at most the given time.
func pollUntil(ctx context.Context, most time.Duration, holds func() bool) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for !holds() {
		if !sleep.For(ctx, detachPoll) {
			return
		}
	}
}
