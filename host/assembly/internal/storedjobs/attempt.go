package storedjobs

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// newTokenWait is how long another node's new token may take to be known here.
	newTokenWait = 5 * time.Second
	// joinMargin lets a call's own deadline pass before that of the node which joins it.
	joinMargin  = time.Minute
	cancelRetry = 200 * time.Millisecond
	// refusalPause keeps a pool that refuses all calls from passing a whole backlog through the store, again and again.
	refusalPause = 100 * time.Millisecond
)

// attempt is jobstore.Config.Run.
func (l *Layer) attempt(ctx context.Context, run jobstore.Run) jobstore.Outcome {
	call, err := decodeCall(run.Call)
	if err != nil {
		return jobstore.Outcome{Verdict: jobstore.Revoked, Err: err}
	}
	end := l.shares.hold(run.Job, jobs.RunID(run.Job.Run))
	began := time.Now()
	var o jobstore.Outcome
	if run.Lost.IsZero() {
		o = l.start(ctx, run, call)
	} else {
		o = l.join(ctx, run, call)
	}
	l.pauses.note(run.Job, began, o)
	end(o.Verdict != jobstore.NotBegun)
	if o.Verdict == jobstore.NotBegun && o.Err != nil {
		sleep.For(ctx, refusalPause)
	}
	if o.Err != nil {
		e := *errdefs.Of(o.Err)
		e.Where.Tool, e.Where.Call = run.Job.Tool, run.Job.ID
		if e.Reason == errdefs.Deadline {
			e.Hint = "an attempt has the timeout of the job's plan, or else stream_timeout, unless its tool has a shorter one"
		}
		o.Err = &e
	}
	l.recordAttempt(run.Job, call, o, time.Since(began))
	return o
}

// recordAttempt names the job in the place of the call, so that the job's id finds the record.
func (l *Layer) recordAttempt(job jobwire.Job, call storedCall, o jobstore.Outcome, took time.Duration) {
	if l.lookups.Record == nil || o.Verdict == jobstore.NotBegun || o.Verdict == jobstore.Undecided {
		return
	}
	where := errdefs.Where{Pool: job.Pool, Worker: o.Worker, Session: job.Session, Tool: job.Tool, Call: job.ID}
	l.lookups.Record(calllog.Call{Where: where, IsJob: true, Identity: call.Identity, QueueName: call.Call.Caller, Err: o.Err, Tool: took})
}

// release is jobstore.Config.Release. If it fails, the call's id and result stay until result_ttl.
func (l *Layer) release(ctx context.Context, attempt string) {
	if id := jobs.RunID(attempt); !l.lookups.MarkDelivered(id) && l.lookups.KnowsCall(id) {
		jobs.Door(l.runCall).MarkDelivered(ctx, id)
	}
}

// runCall is a jobs.Door with the host's own rights.
func (l *Layer) runCall(ctx context.Context, r driver.Request, each func(driver.Message) error) error {
	c, err := l.cfg.Engine.Open(access.With(ctx, access.Trusted()), r)
	if err != nil {
		return err
	}
	defer c.Close()
	return calls.ReadEach(ctx, c, each)
}

// start makes the attempt's call. Its id keeps it from running twice, if a node that was taken for lost makes it too.
func (l *Layer) start(ctx context.Context, run jobstore.Run, call storedCall) jobstore.Outcome {
	if run.Stop.Err() != nil || !l.cfg.MayStart() {
		return jobstore.Outcome{Verdict: jobstore.NotBegun}
	}
	if l.cfg.SkipsSchedules && run.Job.ID == scheduleID(run.Job.Pool, run.Job.Tool) {
		return jobstore.Outcome{Verdict: jobstore.NotBegun, Err: errdefs.New(errdefs.WorkerBusy, "the job waits for a host that runs declared schedules")}
	}
	if o := l.checkCaller(run.Job, call); o.Err != nil {
		return o
	}
	if err := l.pauses.refusal(run.Job.Pool, run.Job.Tool); err != nil {
		return jobstore.Outcome{Verdict: jobstore.NotBegun, Err: err}
	}
	r := call.request()
	r.CallID, r.Named, r.Resumable = jobs.RunID(run.Job.Run), true, true
	if err := l.checkSession(ctx, &r, call); err != nil {
		return jobstore.Outcome{Verdict: jobstore.Revoked, Err: err}
	}
	r.Metadata = withEntry(r.Metadata, driver.JobKey, strings.TrimPrefix(run.Job.ID, l.callerOfWorker(worker{}, call.Identity).prefix))
	delete(r.Metadata, driver.CallKey) // It's the host's own.
	if run.Job.IsDeferred {
		r.Metadata = withEntry(r.Metadata, driver.CallKey, run.Job.ID)
	}
	return l.call(ctx, r, cmp.Or(run.Timeout, l.cfg.Timeout), run)
}

// withEntry tells a tool something about its job, unless the job's own metadata leaves no room.
func withEntry(own map[string]string, key, value string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, own)
	all[key] = value
	if names.CheckMetadata(all) != nil {
		delete(all, key)
	}
	return all
}

// join reads the call of a lost node, and never starts it. Without such a call the attempt hasn't begun, unless the engine
// may have forgotten its id by now.
func (l *Layer) join(ctx context.Context, run jobstore.Run, call storedCall) jobstore.Outcome {
	r := calls.Ask(calls.Fetch, jobs.RunID(run.Job.Run))
	r.Resumable = true
	defer l.shares.occupy(run.Job.Pool, r.CallID)()
	o := l.call(access.With(ctx, access.Trusted()), r, cmp.Or(run.Timeout, l.cfg.Timeout)+joinMargin, run)
	switch e := errdefs.Of(o.Err); {
	case o.Err == nil || e.Ran:
	case e.Reason == errdefs.CallNotFound && l.wouldKnow(ctx, run, call):
		return jobstore.Outcome{Verdict: jobstore.NotBegun}
	case e.Reason == errdefs.CallNotFound || e.Reason == errdefs.OutcomeUnknown:
		return jobstore.Outcome{Err: errUnknown()}
	case e.Where.Tool == driver.Result && calls.Refused(o.Err): // It says nothing of the call.
		return jobstore.Outcome{Verdict: jobstore.Undecided}
	}
	return o
}

// wouldKnow reports whether the engine would still have the id of a call that had begun when its node was lost.
func (l *Layer) wouldKnow(ctx context.Context, run jobstore.Run, call storedCall) bool {
	if call.Call.Session != "" { // The ids of a local session are only in its node's memory.
		if record, err := l.lookups.Session(ctx, driver.SessionID(call.Call.Session)); err == nil && record.Local() {
			return false
		}
	}
	return l.since(run.Lost) < l.cfg.IDsLast/2
}

// call returns a call's end. A cancel of the job reaches the call on whichever node it runs.
func (l *Layer) call(ctx context.Context, r driver.Request, timeout time.Duration, run jobstore.Run) jobstore.Outcome {
	calling := callerloss.With(ctx, func() bool { return true }) // Only its id cancels the call, and not the end of this host.
	calling, end := context.WithTimeout(calling, timeout)
	defer end()
	defer context.AfterFunc(run.Stop, func() { l.cancel(calling, r.CallID) })() //nolint:contextcheck // Stop is only a signal.
	r.Form = driver.FormBoth
	c, err := l.cfg.Engine.Open(calling, r)
	if err != nil {
		return judge(ctx, nil, err)
	}
	defer c.Close()
	m, err := calls.ReadResult(calling, c, func(p driver.Progress) { run.Report(jobwire.Progress(p)) })
	o, place := judge(ctx, m.Payload, err), c.Place()
	o.Node, o.Worker = place.Node, string(place.Worker)
	return o
}

// cancel tries until the call has ended, because a cancel may come before the call has its id.
func (l *Layer) cancel(ctx context.Context, id string) {
	for {
		_, _ = jobs.Door(l.runCall).Cancel(ctx, id)
		if !sleep.For(ctx, cancelRetry) {
			return
		}
	}
}

// checkCaller gives an outcome with an error if the host no longer accepts the job's token, or the issuer of its JWT.
func (l *Layer) checkCaller(job jobwire.Job, call storedCall) jobstore.Outcome {
	if job.Caller == "" {
		return jobstore.Outcome{}
	}
	if who := identity.Decode(call.Identity); who.Kind == identity.JWT {
		return l.checkIssuer(who.Issuer)
	}
	_, err := l.cfg.Token(job.Caller)
	if errdefs.ReasonOf(err) != errdefs.Unauthenticated || l.since(jobwire.Time(job.Created)) < newTokenWait {
		return jobstore.Outcome{Verdict: jobstore.NotBegun, Err: err}
	}
	e := errdefs.New(errdefs.Unauthenticated, "the job hasn't run: its token %s was revoked, or has expired", job.Caller)
	e.Hint = "make a token with that name and --inherit, and retry the job"
	return jobstore.Outcome{Verdict: jobstore.Revoked, Err: e}
}

func (l *Layer) checkIssuer(issuer string) jobstore.Outcome {
	if issuer == l.cfg.Issuer {
		return jobstore.Outcome{}
	}
	e := errdefs.New(errdefs.Unauthenticated, "the job hasn't run: the host doesn't accept %s, the issuer of its JWT", issuer)
	if l.cfg.IsNode && l.cfg.Issuer == "" { // Other nodes may have the knob.
		e.Hint = "it waits for a node with that jwt_issuer"
		return jobstore.Outcome{Verdict: jobstore.NotBegun, Err: e}
	}
	e.Hint = "set jwt_issuer again and retry the job, or submit it as another caller"
	return jobstore.Outcome{Verdict: jobstore.Revoked, Err: e}
}

// judge says what the end of a call means for its job.
func judge(ctx context.Context, result []byte, err error) jobstore.Outcome {
	if err == nil {
		return jobstore.Outcome{Result: result}
	}
	e := errdefs.Of(err)
	o := jobstore.Outcome{Err: err}
	switch {
	case e.Ran && jobwire.NeedsCorrection(err):
		o.Verdict = jobstore.Rejected
	case e.Ran:
	case !e.MayHaveRun && (calls.Refused(err) || isMissing(err)): // A deploy or a client may bring the tool back.
		o.Verdict = jobstore.NotBegun
	case calls.Interrupted(err) || e.Reason == errdefs.NoQuorum || ctx.Err() != nil:
		o.Verdict = jobstore.Undecided
	case e.NotBegun && e.Reason == errdefs.Deadline:
		o.Verdict = jobstore.NotBegun
	case isGone(err):
		o.Verdict = jobstore.Revoked
	case e.Reason == errdefs.InvalidArguments || e.Reason == errdefs.Cancelled:
		o.Verdict = jobstore.Rejected
	}
	return o
}

func isMissing(err error) bool {
	reason := errdefs.ReasonOf(err)
	return reason == errdefs.ToolNotFound || reason == errdefs.PoolNotFound
}

func errUnknown() error {
	e := errdefs.New(errdefs.OutcomeUnknown, "the job may have run, and its outcome was lost with its host or its worker")
	e.MayHaveRun, e.Hint = true, "retry it if it may run twice; an idempotent job is tried again by itself"
	return e
}
