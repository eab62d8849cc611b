package snakepit

import (
	"cmp"
	"context"
	"crypto/rand"
	"iter"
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
}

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
	ID       string
	State    JobState
	Tool     string
	Pool     string // empty: it runs a host tool
	Session  string
	Caller   string // the token or JWT subject that has submitted it; empty: a program or user of the host
	Created  time.Time
	Due      time.Time // of its present or next run; zero once it has ended
	Ended    time.Time
	Attempt  int // how many attempts have ended, of this repetition
	Attempts int // how many it may have
	Every    time.Duration
	Cron     string
	Zone     string
	Progress *Progress // of a running job; nil: it has reported none
	// Err has the reason and the message of its latest failure or refusal, or is nil. Result returns the whole error.
	Err error

	caller Caller
}

// JobFilter narrows [Jobs]. An empty field lets every job through.
type JobFilter struct {
	State   JobState
	Session string
	Caller  string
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
	job, request := &Job{caller: c}, jobwire.Request{Op: jobwire.Submit, ID: cmp.Or(o.CallID, rand.Text()), Job: s}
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

// Jobs lists the stored jobs that c may see: running ones, then queued ones by their due times, then ended ones, the latest
// first. It reads a page at a time, so a job that changes meanwhile can be missed or come twice. An error ends the sequence.
func Jobs(ctx context.Context, c Caller, filter JobFilter) iter.Seq2[*Job, error] {
	return func(yield func(*Job, error) bool) {
		request := jobwire.Request{Op: jobwire.List, State: jobwire.State(filter.State), Session: filter.Session, Caller: filter.Caller}
		for {
			var page jobwire.Page
			if err := c.Call(ctx, jobwire.Tool, request, &page); err != nil {
				yield(nil, jobwire.ExplainOldHost(err))
				return
			}
			for _, j := range page.Jobs {
				if !yield(jobOf(j, c), nil) {
					return
				}
			}
			if page.Next == "" {
				return
			}
			request.After = page.Next
		}
	}
}

// Result waits for the job's end, and decodes its result into out. Of a repeating job it gives the latest run's. The job goes
// on when ctx ends, and only ctx and [Timeout] bound the wait. Errors: call_not_found, draining at the host's stop, and the job's own.
func (j *Job) Result(ctx context.Context, out any, opts ...CallOption) error {
	const noBound = 10 * 365 * 24 * time.Hour // in place of the host's call_timeout
	opts = slices.Concat([]CallOption{Timeout(noBound)}, opts, []CallOption{CallID(j.ID)})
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

// Retry runs a failed or cancelled job again, also if it may have run. Errors: conflict for any other job.
func (j *Job) Retry(ctx context.Context) error {
	return j.ask(ctx, jobwire.Request{Op: jobwire.Retry, ID: j.ID})
}

func (j *Job) ask(ctx context.Context, request jobwire.Request, opts ...CallOption) error {
	var answer jobwire.Job
	if err := j.caller.Call(ctx, jobwire.Tool, request, &answer, opts...); err != nil {
		return jobwire.ExplainOldHost(err)
	}
	*j = *jobOf(answer, j.caller)
	return nil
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
	return &jobwire.Submission{
		Tool: tool, Args: args, Pool: o.Pool, Session: o.Session, MustExist: o.MustExist, Idempotent: o.Idempotent, Metadata: o.Metadata,
		Caller: o.Caller, Priority: o.Priority, Affinity: o.Affinity, Concurrent: o.Concurrent,
		At: jobwire.Micros(plan.At), After: plan.After.Microseconds(), Every: plan.Every.Microseconds(), Cron: plan.Cron, Zone: plan.Zone,
		Attempts: plan.Attempts, Timeout: plan.Timeout.Microseconds(), Replace: plan.Replace, Nonce: rand.Text(),
	}, nil
}

func jobOf(j jobwire.Job, c Caller) *Job {
	job := &Job{
		ID: j.ID, State: JobState(j.State), Tool: j.Tool, Pool: j.Pool, Session: j.Session, Caller: j.Caller,
		Created: jobwire.Time(j.Created), Due: jobwire.Time(j.Due), Ended: jobwire.Time(j.Ended), Attempt: j.Attempt, Attempts: j.Attempts,
		Every: time.Duration(j.Every) * time.Microsecond, Cron: j.Cron, Zone: j.Zone, Progress: (*Progress)(j.Progress), caller: c,
	}
	if j.Error != nil {
		job.Err = &errdefs.Error{Reason: errdefs.Reason(j.Error.Reason), Message: j.Error.Message}
	}
	return job
}
