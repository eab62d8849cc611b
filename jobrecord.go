package snakepit

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// JobRecord is what a job was asked, and how its attempts went. [Job.Result] gives its result.
type JobRecord struct {
	Attempts []JobAttempt // the last 100 that have ended, the oldest first
	Needs    []string     // the ids of the jobs that it needs, as far as they are still stored

	args []byte
}

// JobAttempt is one run of a job's tool.
type JobAttempt struct {
	Began, Ended time.Time // Began is when a node took the job.
	Node, Worker string    // empty: that isn't known
	Err          error     // the reason and the message of its failure; nil: it has succeeded
	Traceback    string    // its end; a token with the role call doesn't get it
}

// Record reads the job's record, and updates the job. Errors: call_not_found.
func (j *Job) Record(ctx context.Context) (*JobRecord, error) {
	var answer jobwire.Record
	if err := j.caller.Call(ctx, jobwire.Tool, jobwire.Request{Op: jobwire.Read, ID: j.ID}, &answer); err != nil {
		return nil, jobwire.ExplainOldHost(err)
	}
	*j = *jobOf(answer.Job, j.caller)
	record := &JobRecord{Needs: answer.Needs, args: answer.Args}
	for _, a := range answer.Attempts {
		record.Attempts = append(record.Attempts, JobAttempt{
			Began: jobwire.Time(a.Began), Ended: jobwire.Time(a.Ended), Node: a.Node, Worker: a.Worker, Err: errorOfFailure(a.Error), Traceback: a.Traceback,
		})
	}
	return record, nil
}

// Args decodes the job's arguments into out. Of the options only [Complete] counts.
// Errors: permission_denied for a token with the role call, if a tool has submitted the job.
func (r *JobRecord) Args(out any, opts ...CallOption) error {
	if len(r.args) == 0 {
		return errdefs.New(errdefs.PermissionDenied, "only an operator reads the arguments of this job, which may be a tool's own")
	}
	return values.Rules{Zeros: true, Complete: Apply(opts).Rules.Complete}.Decode(r.args, out)
}
