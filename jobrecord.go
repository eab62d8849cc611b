package snakepit

import (
	"context"
	"reflect"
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
	if err := j.confirm(ctx); err != nil {
		return nil, err
	}
	var answer jobwire.Record
	if err := j.caller.Call(ctx, jobwire.Tool, jobwire.Request{Op: jobwire.Read, ID: j.ID}, &answer); err != nil {
		return nil, err
	}
	j.update(answer.Job)
	record := &JobRecord{Needs: answer.Needs, args: answer.Args}
	for _, a := range answer.Attempts {
		record.Attempts = append(record.Attempts, JobAttempt{
			Began: jobwire.Time(a.Began), Ended: jobwire.Time(a.Ended), Node: a.Node, Worker: a.Worker, Err: errorOfFailure(a.Error), Traceback: a.Traceback,
		})
	}
	return record, nil
}

// Args decodes the job's arguments into out. Of the options only [Complete] counts. With it, a datetime without a zone
// doesn't fit a time.Time. Errors: permission_denied for a token with the role call, if a tool has submitted the job.
func (r *JobRecord) Args(out any, opts ...CallOption) error {
	if len(r.args) == 0 {
		return errdefs.New(errdefs.PermissionDenied, "only an operator reads the arguments of this job, which may be a tool's own")
	}
	rules := values.Rules{Zeros: true, Complete: Apply(opts).Rules.Complete}
	if err := rules.Decode(r.args, out); err != nil || !rules.Complete {
		return err
	}
	if again, err := values.Encode(out); err == nil && naiveTimesIn(again) < naiveTimesIn(r.args) {
		e := errdefs.New(errdefs.InvalidArguments, "the job has a datetime without a zone, which a time.Time would turn into UTC")
		e.Hint = "read the record's Args into a map[string]any, or give the parameter the hint NaiveDatetime; Retry runs the job with its own arguments"
		return e
	}
	return nil
}

func naiveTimesIn(encoded []byte) int {
	var all any
	_ = values.Decode(encoded, &all) // It was encoded or decoded just now.
	return countNaiveTimes(reflect.ValueOf(all))
}

func countNaiveTimes(v reflect.Value) (n int) {
	switch kind := v.Kind(); {
	case kind == reflect.Interface:
		return countNaiveTimes(v.Elem())
	case kind == reflect.Struct && v.Type() == reflect.TypeFor[values.NaiveTime]():
		return 1
	case (kind == reflect.Map || kind == reflect.Slice) && v.Type().Elem().Kind() == reflect.Interface:
		for _, part := range v.Seq2() {
			n += countNaiveTimes(part)
		}
	}
	return n
}
