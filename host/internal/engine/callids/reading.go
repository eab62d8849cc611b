package callids

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Reading is one caller's view of a call that has an id. Running is nil if the call wasn't found.
type Reading struct {
	driver.Running

	Tool  string // of that call, also if the caller has only asked for a result
	Place driver.Place

	patientUntil time.Time // set for the caller that has started the call
}

// Context returns the context that bounds the reading, given the caller's own. The caller that has
// started the call waits a little beyond its deadline, for the call's own error.
func (r Reading) Context(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.patientUntil.IsZero() {
		return ctx, func() {}
	}
	longer, cancel := context.WithDeadline(context.WithoutCancel(ctx), r.patientUntil)
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return longer, func() {
		stop()
		cancel()
	}
}

// readHere joins the call with the caller's id, if this host has it.
func (l *lookup) readHere() (Reading, error) {
	reading := Reading{Place: driver.Place{Node: l.cfg.Node, Home: true}}
	// A call that ends is kept before its entry goes, so this order misses none.
	if e := l.results.Find(l.Request.CallID); e != nil && !l.hasCopyOf(e) && !l.isReplaced(e.Run) && !l.isOwnSender() {
		first := describe(e.Call)
		if err := l.compare(first); err != nil {
			return Reading{}, err
		}
		if l.op.GivesState() {
			return l.actOnEntry(e), nil
		}
		reading.Tool, reading.Running = e.Tool, l.guard(first, l.follower(e, e.Read(l.skip(), l.op.Owns())))
		reading.Place.Run = e.Run
	} else if kept := l.kept.Find(l.key); kept != nil && !l.isReplaced(kept.GetRun()) {
		if l.op == calls.MarkDelivered && kept.GetCopy() { // The room is that of the result's own node.
			return reading, nil
		}
		if err := l.compare(kept); err != nil {
			return Reading{}, err
		}
		if l.op.GivesState() {
			return l.actOnKept(kept), nil
		}
		reading.Tool, reading.Running = kept.GetTool(), l.guard(kept, newReplay(kept, l.skip()))
		reading.Place.Run = kept.GetRun()
	}
	return reading, nil
}

// isOwnSender reports whether a job comes to the node that is still sending that job away.
func (l *lookup) isOwnSender() bool {
	return l.op == calls.TakeJob && l.movingRun(l.Request.CallID) != nil
}

// hasCopyOf reports whether a result that was left with its worker, which may be gone, has come from another node.
func (l *lookup) hasCopyOf(e *results.Entry) bool {
	return e.Fetch != nil && !keptresults.IsMissing(l.kept.Find(l.key))
}

// isSearch reports whether another node looks for the call, and has forwarded no caller's request.
func (l *lookup) isSearch() bool { return l.FromPeer && l.Request.Session == "" }

func describe(c results.Call) *keptresults.Result {
	return &keptresults.Result{
		Tool: c.Tool, Session: keptresults.SessionDigest(string(c.Session)), Digest: c.Digest, Stream: c.Stream, Run: c.Run, Whole: c.IsWhole, Declared: c.IsDeclared,
	}
}

// compare refuses a request that means another call than the first with its id.
func (l *lookup) compare(first *keptresults.Result) error {
	r, sum := l.Request, first.GetDigest()
	if sum == 0 { // the call is from an earlier host or SDK, whose worker keeps no digest
		sum = l.knownClaim(l.key).Digest
	}
	tool := calls.MeantTool(&r)
	isOtherTool := tool != "" && tool != first.GetTool()
	isOtherSession := l.op.MayRun() && first.GetSession() != keptresults.SessionDigest(string(r.Session))
	if isOtherTool || isOtherSession || l.differsFrom(sum) {
		return errOtherCall()
	}
	if l.op.GivesState() { // the state says how the result is read
		return nil
	}
	if err := l.checkFields(first); err != nil || jobs.IsRunID(r.CallID) { // An attempt is read in both ways.
		return err
	}
	return l.compareReading(first)
}

// compareReading refuses to read a stream as a plain call, or the reverse.
func (l *lookup) compareReading(first *keptresults.Result) error {
	r := l.Request
	if first.GetStream() && !r.Stream {
		err := errdefs.New(errdefs.Conflict, "the call with this id is a stream")
		err.Hint = "read it as one, as with --stream, `Accept: application/x-ndjson` or Python's result_stream"
		return err
	}
	asksOnlyWhether := l.op == calls.Locate && l.isSearch()
	if r.Stream && !first.GetStream() && !asksOnlyWhether && l.yields(first.GetTool()) {
		err := errdefs.New(errdefs.Conflict, "the call with this id has gathered its chunks into one list")
		err.Hint = "read it as a plain call, without --stream or a header Accept for streams"
		return err
	}
	return nil
}

// yields reports whether the tools of a name give chunks.
func (l *lookup) yields(tool string) bool {
	return slices.ContainsFunc(l.engine.Tools(), func(t driver.OfferedTool) bool { return t.Name == tool && t.Stream })
}

// differsFrom reports whether the caller's request differs from the call with this digest. A digest of zero fits
// every request: a worker may have kept nothing of a call's arguments.
func (l *lookup) differsFrom(sum uint64) bool {
	return l.Digest != 0 && sum != 0 && sum&^onWorker != l.Digest
}

func errOtherCall() error {
	err := errdefs.New(errdefs.Conflict, "a call with another tool, pool, session or arguments has this id")
	err.Hint = "to repeat that call, send what it sent; give any other call an id of its own"
	return err
}

// follower wraps the reader of a named call that runs, so that its caller's loss is no cancel.
func (l *lookup) follower(e *results.Entry, r *results.Reader) driver.Running {
	run := l.runOf(e)
	if run == nil || !l.op.Owns() {
		return r
	}
	if l.Request.ResumedTool != "" {
		run.callerIsBack()
	}
	return &owner{Reader: r, run: run, isLost: l.isLost}
}

// runOf returns nil for a call that has ended, or has no name.
func (t *Table) runOf(e *results.Entry) *namedRun {
	found, _ := t.runs.Load(e.ID)
	run, _ := found.(*namedRun)
	return run
}

// owner is the reader of a caller that may cancel a named call.
type owner struct {
	*results.Reader

	run     *namedRun
	isLost  func() bool
	leaving sync.Once
}

// Cancel implements driver.Running.
func (o *owner) Cancel(cause error) {
	o.leaving.Do(func() {
		if o.isLost() && callerloss.IsCancel(cause) {
			o.run.lostCallers.Add(1)
		}
		o.Reader.Cancel(cause)
	})
}
