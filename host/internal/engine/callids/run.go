package callids

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// namedRun is a named call on this host, from its claim to its end. It has its first caller's deadline,
// and goes on until all its callers have cancelled.
type namedRun struct {
	Detached

	ctx         context.Context //nolint:containedctx // the run's own, which no caller bounds
	table       *Table
	entry       *results.Entry
	key         replicated.ClaimKey
	ticket      uint64 // of its claim; zero: this host has made none
	since       time.Time
	place       uint64 // in the order of arrival
	idempotent  bool
	hasBegun    bool         // none of its errors is a refusal, whatever the error says
	lostCallers atomic.Int64 // callers that have left without a cancel, and haven't come back
	isQueued    atomic.Bool
	answer      atomic.Int32 // what the caller of a job was told
	hasEntry    atomic.Bool  // entry is set
	isCancelled atomic.Bool  // by a job's cancel
	isMoving    atomic.Bool  // the job follows its session to another node
	endMove     sync.Once
}

// addRun gives a new call its entry and its first reader.
func (l *lookup) addRun(ticket uint64) (admission, error) {
	r := ownCopy(l.Request)
	r.Form = l.formOfRuns()
	run := &namedRun{table: l.Table, key: l.key, ticket: ticket, since: time.Now(), idempotent: l.idempotent}
	run.ctx, run.Detached = detach(callerloss.With(l.Whole, nil), r, l.Deadline)
	run.Digest, run.Number = l.Digest, runNumber(ticket)
	run.place = l.places.Add(1)
	run.isQueued.Store(true)
	call := results.Call{ID: r.CallID, Tool: r.Tool, Session: r.Session, Stream: r.Stream, Named: true, Digest: l.Digest, Run: run.Number}
	call.IsDeclared, call.IsWhole = r.Declared, !r.Declared
	call.IsJob = run.isJob()
	if !run.add(call) {
		run.Cancel() // an adopted worker has just listed the id
		return admission{}, unknown("a worker of a lost node has a call with this id; repeat the id for its result")
	}
	l.Note(r.CallID)
	reader := run.entry.Read(l.skip(), l.op.Owns())
	reader.EndsWithCall = true
	reading := Reading{Running: l.follower(run.entry, reader), Tool: r.Tool, patientUntil: l.Deadline.Add(l.cfg.DeadlineMargin)}
	return admission{reading: reading, run: run}, nil
}

// ownCopy returns the request for a run that may outlive its caller, and so shares no memory with it.
// The door that starts a job gives the arguments away, so those are held only once.
func ownCopy(r driver.Request) driver.Request {
	r = r.Joined()
	if r.Job != driver.JobStart {
		r.Payload = bytes.Clone(r.Payload)
	}
	r.Metadata = maps.Clone(r.Metadata)
	r.Awaited = false
	r.InPlace = false
	r.Resumable = true
	return r
}

// add enters the run into its table, and reports false if the id has an entry.
func (r *namedRun) add(call results.Call) (added bool) {
	t := r.table
	call.TTL, call.Cancel = t.cfg.ResultTTL, r.lastCallerLeft
	call.IsJob = call.IsJob || jobs.IsRunID(call.ID)
	if _, isTaken := t.runs.LoadOrStore(call.ID, r); isTaken {
		return false
	}
	t.runCount.Add(1)
	r.entry, added = t.results.Add(call)
	if !added {
		r.remove()
	}
	r.hasEntry.Store(added)
	return added
}

func (r *namedRun) remove() {
	r.table.runs.Delete(r.Request.CallID)
	r.table.runCount.Add(-1)
}

func (r *namedRun) lastCallerLeft(cause error) {
	if r.lostCallers.Load() == 0 && !r.isJob() && callerloss.IsCancel(cause) {
		r.Cancel()
	}
}

// isJob reports whether the run goes on without callers.
func (r *namedRun) isJob() bool {
	return calls.OpOf(&r.Request) == calls.StartJob || r.answer.Load() == accepted
}

func (r *namedRun) callerIsBack() {
	if n := r.lostCallers.Load(); n > 0 {
		r.lostCallers.CompareAndSwap(n, n-1)
	}
}

// start blocks until a worker has the call. If its first caller leaves before, the call stays in its
// queue for the other callers. claiming is the time that its claim took.
func (l *lookup) start(ctx context.Context, a admission, claiming time.Duration) (Reading, error) {
	queued := time.Now()
	started := make(chan error, 1)
	reader := a.reading.Running
	l.engine.Go(func() { //nolint:contextcheck // the run outlives its caller
		run, err := l.Start(a.run.ctx, a.run.Detached)
		if err != nil {
			a.run.free(forWaiters(err))
			reader.Cancel(err)
			started <- err
			return
		}
		defer run.Close()
		a.run.isQueued.Store(false)
		a.reading.Place = run.Place()
		a.run.hasBegun = !l.inPool // a host tool may pass on the refusal of a call that it has made
		started <- nil
		a.run.end(l.recordRun(a.run.ctx, a.run.entry, run))
		l.quick.note(l.Request, claiming, time.Since(queued))
	})
	select {
	case err := <-started:
		return a.reading, err
	case <-ctx.Done():
	}
	cause := errdefs.Ended(ctx, "while the call waited for a worker")
	reader.Cancel(cause)
	if runIsOver := a.run.ctx.Err() != nil || !time.Now().Before(l.Deadline); runIsOver {
		return Reading{}, cmp.Or(<-started, calls.HasBegun(cause))
	}
	return Reading{}, calls.HasBegun(cause)
}

// end gives the run its result or error.
func (r *namedRun) end(result []byte, err error) {
	switch {
	case isRefusal(err) && !r.hasBegun:
		r.free(err)
	case calls.Interrupted(err) && r.table.engine.Leaving() && !isCutShort(r.table.engine.Explain(err)): // the next host gets the end from the worker
		r.passRunning()
		r.remove()
		r.entry.End(nil, err)
	case calls.Interrupted(err) && r.idempotent:
		r.free(err)
	default:
		r.keep(result, err)
	}
}

// isCutShort reports whether a host that stops has cancelled the call.
func isCutShort(err error) bool {
	return calls.Interrupted(err) && errdefs.ReasonOf(err) == errdefs.Draining
}

// isRefusal reports whether an error proves that the tool hasn't begun.
func isRefusal(err error) bool {
	if err == nil || errdefs.MayHaveRun(err) {
		return false
	}
	return errdefs.Of(err).NotBegun || calls.Refused(err)
}

// free ends a run whose id may be used again. An accepted job keeps its id and its error, which its
// caller will ask for.
func (r *namedRun) free(err error) {
	if r.followsSession(err) {
		r.move()
		return
	}
	if !r.answer.CompareAndSwap(unanswered, refused) {
		r.endUnstarted(err)
		return
	}
	r.remove()
	r.entry.Forget()
	if r.ticket != 0 {
		ctx, cancel := context.WithTimeout(context.Background(), releaseWait)
		defer cancel()
		_ = r.table.cfg.Claims.Release(ctx, r.key, r.ticket) // the registry repeats a failed release
	}
	r.entry.End(nil, err)
}

// endUnstarted ends an accepted job that no worker runs, unless the next host gets the job.
func (r *namedRun) endUnstarted(err error) {
	if r.passOn(err) {
		return
	}
	if calls.Interrupted(err) && !errdefs.MayHaveRun(err) { // Its caller would ask again and again after that error.
		e := errdefs.New(errdefs.NoWorkers, "the job hasn't run, and won't: %s", errdefs.MessageOf(err))
		e.Hint = "start it again, with a new key if it had one"
		err = e
	}
	r.keep(nil, err)
}

// keep moves the run's end to the kept results. One that doesn't fit waits for its first reader.
func (r *namedRun) keep(result []byte, err error) {
	if r.isCancelled.Load() && errdefs.ReasonOf(err) == errdefs.Cancelled {
		e := *errdefs.Of(err)
		e.Message = "the job was cancelled"
		err = &e
	}
	t, kept := r.table, describe(r.entry.Call)
	if err != nil || !jobs.IsRunID(r.entry.ID) { // The result of a stored job's attempt has its chunks.
		kept.FirstChunk, kept.Chunks = r.entry.Chunks()
	}
	kept.Result, kept.Error = result, errdefs.ToProto(forRepeats(err))
	if err != nil && r.isQueued.Load() { // a job has ended in its queue
		kept.Error.NotBegun = errdefs.ReasonOf(err) == errdefs.Cancelled && !errdefs.MayHaveRun(err)
	}
	fits := t.kept.Add(r.key, kept, t.cfg.ResultTTL)
	t.shorten(r.key, r.ticket, t.cfg.ResultTTL)
	r.remove()
	if fits || r.entry.Claimed() {
		r.entry.Forget()
	}
	r.entry.End(result, err)
}

// forRepeats is the error that later callers of an id get for the first call's.
func forRepeats(err error) error {
	if calls.Interrupted(err) {
		return unknown("the first call with this id was cut short (%s)", errdefs.Of(err).Message)
	}
	if errdefs.ReasonOf(err) == errdefs.Deadline {
		return forWaiters(err)
	}
	return err
}

// forWaiters is the error that an id's other callers get when the call ends without its tool's answer.
func forWaiters(err error) error {
	e := *errdefs.Of(err)
	e.NotBegun = !e.MayHaveRun
	if e.Reason == errdefs.Deadline {
		e.Hint = cmp.Or(e.Hint, "a call with an id has the deadline of its first caller")
	}
	return &e
}

// shorten lets a claim end with its result. Without a ticket, it means the claim of an earlier host.
func (t *Table) shorten(key replicated.ClaimKey, ticket uint64, life time.Duration) {
	if ticket == 0 {
		ticket = t.knownClaim(key).Ticket
	}
	if ticket != 0 {
		t.cfg.Claims.Shorten(key, ticket, life)
	}
}
