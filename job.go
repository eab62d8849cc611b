package snakepit

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Plan says when a job runs. The zero Plan runs it once, as soon as there is room.
type Plan struct {
	// At is the time of the first run, and After its delay. At most one of them is set.
	At    time.Time
	After time.Duration
	// Every repeats the job at an interval of at least a second, and Cron by a line such as "0 3 * * *". At most one of
	// them is set. Runs never overlap, and missed runs are skipped. Without At and After, the first run of Every is now.
	Every time.Duration
	Cron  string
	// Zone is the time zone of Cron, such as "Europe/Berlin"; empty: UTC.
	Zone string
	// Attempts is how often an idempotent job is tried, with growing pauses; zero: five times. Any other job has one attempt.
	Attempts int
	// Timeout bounds each attempt; zero: the host's stream_timeout does.
	Timeout time.Duration
	// Replace gives this job the id of an earlier job. That job doesn't start again. A run of it ends first, unless
	// the two have different sessions.
	Replace bool
	// Needs makes the job wait for other jobs; nil: it waits for none.
	Needs *Needs
}

// Needs names up to 10,000 stored jobs of the same caller, none of which repeats. If one is replaced or expires without being
// done, the job that needs it fails.
type Needs struct {
	ids    []string
	anyEnd bool
}

// AllDone makes a job due when these jobs are done. One that fails or is cancelled blocks it, until that one is retried.
func AllDone(ids ...string) *Needs { return &Needs{ids: slices.Clone(ids)} }

// AllEnded makes a job due when these jobs have ended in any way.
func AllEnded(ids ...string) *Needs { return &Needs{ids: slices.Clone(ids), anyEnd: true} }

// JobState says how far a job has come.
type JobState string

// The states of a job. A job for later, and a repeating job between two runs, is queued.
const (
	JobQueued    JobState = "queued"
	JobRunning   JobState = "running"
	JobDone      JobState = "done"
	JobFailed    JobState = "failed"
	JobCancelled JobState = "cancelled"
)

// Job is a stored job, as the host last described it. Cancel, Retry and Refresh update it, and aren't safe for
// concurrent use.
type Job struct {
	ID        string
	State     JobState
	Tool      string
	Pool      string // empty: it runs a host tool
	Session   string
	Caller    string // the token or JWT subject that has submitted it; empty: a program or user of the host
	Created   time.Time
	Due       time.Time // of its present or next run; zero once it has ended
	Ended     time.Time
	Attempt   int // how many attempts have ended, of this repetition
	Attempts  int // how many it may have
	Every     time.Duration
	Cron      string
	Zone      string
	RunOf     string    // the repeating job of which it's a run that has ended
	Needs     int       // how many jobs it needs
	BlockedBy string    // one of them, which has failed or was cancelled
	Progress  *Progress // of a running job, or how many of the jobs that it waits for have ended; nil: there is none
	// Err has the reason and the message of its latest failure or refusal, or is nil. Result returns the whole error.
	Err error

	caller     Caller
	isDeclared bool // Submit had the option Declared
	// prepared is how a transaction has submitted the job. Another job may have its id. nil: the host has described the stored job.
	prepared *jobwire.Job
}

// Submit stores a job, and blocks until it's on disk. The job outlives ctx, this program and the host's crash, and never
// starts early. It runs at most once unless it's idempotent; if a crash hides its outcome, it fails with outcome_unknown.
//
// The options are those of a call, and [Timeout] bounds only the submission. [CallID] names the job: a repeat finds it, also
// for the host's job_ttl after its end. A session's jobs start in the order in which they became due.
//
// Errors: conflict for an id with another call or repetition; tool_not_found; invalid_arguments, also for [Input] and [Local];
// payload_too_large; rate_limited for a caller's quota; disk_full; invalid_config for a host without a store;
// host_unreachable while its database is away. After an error with MayHaveRun the job may be stored, so repeat its id.
func Submit(ctx context.Context, c Caller, tool string, in any, plan Plan, opts ...CallOption) (*Job, error) {
	o := Apply(opts)
	s, err := submissionOf(tool, in, plan, o)
	if err != nil {
		return nil, err
	}
	carrying := func(own *CallOptions) { own.Timeout, own.Declared = o.Timeout, o.Declared }
	job, request := &Job{caller: c, isDeclared: o.Declared}, jobwire.Request{Op: jobwire.Submit, ID: cmp.Or(o.CallID, rand.Text()), Job: s}
	err = job.ask(ctx, request, carrying)
	isLost := errdefs.ReasonOf(err) == errdefs.HostUnreachable && errdefs.MayHaveRun(err)
	if isLost && job.ask(ctx, request, carrying) == nil { // A client has waited for the next host.
		err = nil
	}
	if err != nil {
		return nil, err
	}
	return job, nil
}

// FindJob returns the stored job with an id. Errors: call_not_found.
func FindJob(ctx context.Context, c Caller, id string) (*Job, error) {
	job := &Job{ID: id, caller: c}
	if err := job.Refresh(ctx); err != nil {
		return nil, err
	}
	return job, nil
}

// Result waits for the job's end, and decodes its result into out. Of a repeating job it gives the latest run's. The job goes
// on when ctx ends, and only ctx and [Timeout] bound the wait. Errors: call_not_found, draining at the host's stop, and the job's own.
//
// The result has the form that this reader asks for. It's [Declared] also if [Submit] has returned j with that option.
func (j *Job) Result(ctx context.Context, out any, opts ...CallOption) error {
	if err := j.confirm(ctx); err != nil {
		return err
	}
	const noBound = 10 * 365 * 24 * time.Hour // in place of the host's call_timeout
	opts = slices.Concat([]CallOption{Timeout(noBound)}, opts, []CallOption{CallID(j.ID)})
	if j.isDeclared {
		opts = append(opts, Declared())
	}
	return j.caller.Call(ctx, ResultTool, jobwire.ResultOfJob{Stored: true}, out, opts...)
}

// Refresh asks the host for the job's state. Errors: call_not_found.
func (j *Job) Refresh(ctx context.Context) error {
	return j.ask(ctx, jobwire.Request{Op: jobwire.Get, ID: j.ID})
}

// Cancel ends the job with all its repetitions. It doesn't wait for a running tool to stop. A job that has ended stays as it is.
func (j *Job) Cancel(ctx context.Context) error {
	return j.ask(ctx, jobwire.Request{Op: jobwire.Cancel, ID: j.ID})
}

// CancelWithNeeds also cancels the jobs that it needs, and theirs.
func (j *Job) CancelWithNeeds(ctx context.Context) error {
	return j.ask(ctx, jobwire.Request{Op: jobwire.Cancel, ID: j.ID, WithNeeds: true})
}

// Retry runs a failed or cancelled job again, also if it may have run. Errors: conflict for any other job.
func (j *Job) Retry(ctx context.Context) error {
	return j.ask(ctx, jobwire.Request{Op: jobwire.Retry, ID: j.ID})
}

// Delete deletes an ended job, as [DeleteJobs] does. Errors: conflict for an unfinished job, or one that another job still needs.
func (j *Job) Delete(ctx context.Context) error {
	return j.ask(ctx, jobwire.Request{Op: jobwire.Delete, ID: j.ID})
}

func (j *Job) ask(ctx context.Context, request jobwire.Request, opts ...CallOption) error {
	if err := j.confirm(ctx); err != nil {
		return err
	}
	var answer jobwire.Job
	if err := j.caller.Call(ctx, jobwire.Tool, request, &answer, opts...); err != nil {
		return err
	}
	j.update(answer)
	return nil
}

// confirm fails with conflict if a transaction has submitted j, and a different job has its id.
func (j *Job) confirm(ctx context.Context) error {
	want := j.prepared
	if want == nil {
		return nil
	}
	var has jobwire.Job
	if err := j.caller.Call(ctx, jobwire.Tool, jobwire.Request{Op: jobwire.Get, ID: j.ID}, &has); err != nil {
		return err
	}
	if has.Digest == want.Digest && has.Every == want.Every && has.Cron == want.Cron && has.Zone == want.Zone && has.Needs == want.Needs {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "a different job has the id %q, so the transaction's job doesn't run under it", j.ID)
	e.Hint = "after the commit, Jobs lists the transaction's job as failed, under this id with a suffix"
	return e
}

func (j *Job) update(described jobwire.Job) {
	next := jobOf(described, j.caller)
	next.isDeclared = j.isDeclared
	if described.IsPrepared {
		next.prepared = &described
	}
	*j = *next
}

func submissionOf(tool string, in any, plan Plan, o CallOptions) (*jobwire.Submission, error) {
	if o.Input != nil {
		return nil, errdefs.New(errdefs.InvalidArguments, "a job can't have a stream as its input: chunks aren't stored")
	}
	if o.Availability == "local" {
		return nil, errdefs.New(errdefs.InvalidArguments, "a job can't open a local session: open it by a call first")
	}
	args, err := EncodeArgs(in)
	if err != nil {
		return nil, err
	}
	if err := jobwire.CheckArguments(args); err != nil {
		return nil, err
	}
	needs := cmp.Or(plan.Needs, &Needs{})
	return &jobwire.Submission{
		Tool: tool, Args: args, Pool: o.Pool, Session: o.Session, MustExist: o.MustExist, Idempotent: o.Idempotent, Metadata: o.Metadata,
		Caller: o.Caller, Priority: o.Priority, Affinity: o.Affinity, Concurrent: o.Concurrent,
		At: jobwire.Micros(plan.At), After: plan.After.Microseconds(), Every: plan.Every.Microseconds(), Cron: plan.Cron, Zone: plan.Zone,
		Attempts: plan.Attempts, Timeout: plan.Timeout.Microseconds(), Replace: plan.Replace, Nonce: rand.Text(),
		Needs: needs.ids, AnyEnd: needs.anyEnd,
	}, nil
}

func jobOf(j jobwire.Job, c Caller) *Job {
	return &Job{
		ID: j.ID, State: JobState(j.State), Tool: j.Tool, Pool: j.Pool, Session: j.Session, Caller: j.Caller,
		Created: jobwire.Time(j.Created), Due: jobwire.Time(j.Due), Ended: jobwire.Time(j.Ended), Attempt: j.Attempt, Attempts: j.Attempts,
		Every: time.Duration(j.Every) * time.Microsecond, Cron: j.Cron, Zone: j.Zone, RunOf: j.RunOf, Needs: j.Needs, BlockedBy: j.BlockedBy,
		Progress: (*Progress)(j.Progress), Err: errorOfFailure(j.Error), caller: c,
	}
}

func errorOfFailure(f *jobwire.Failure) error {
	if f == nil {
		return nil
	}
	return &errdefs.Error{Reason: errdefs.Reason(f.Reason), Message: f.Message}
}
