package storedjobs

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// record answers jobwire.Read with what the caller would get of the job's calls.
func (l *Layer) record(ctx context.Context, r request) (jobwire.Record, error) {
	store, err := l.withJobs(ctx)
	if err != nil {
		return jobwire.Record{}, err
	}
	record, err := store.Read(ctx, r.id(r.ID))
	if err != nil {
		return record, err
	}
	call, err := decodeCall(record.Args)
	record.Args = call.Call.Args
	if getsOnlyPublicTexts(r.identity) && !call.IsCallers {
		record.Args = nil
	}
	record.Result, _ = l.resultViewOf(r.carrier, record.Job).of(record.Result) // A result that the caller can't read is left out.
	for i := range record.Attempts {
		attempt, asThen := &record.Attempts[i], record.Job
		asThen.Error = attempt.Error
		attempt.Error = l.failureFor(r.identity, asThen)
		attempt.Call = callOfAttempt(attempt.Call)
		if getsOnlyPublicTexts(r.identity) {
			attempt.Traceback = ""
		}
	}
	for i, id := range record.Needs {
		record.Needs[i] = r.known(id)
	}
	record.Job, record.Call = l.view(r.caller, record.Job), callOfAttempt(record.Call)
	return record, err
}

// callOfAttempt turns the store's name of an attempt into the id that its call has. It leaves an unknown name empty.
func callOfAttempt(name string) string {
	if name == "" {
		return ""
	}
	return jobs.RunID(name)
}

// needed answers jobwire.ReadNeeded. A call that is no job's needs nothing.
func (l *Layer) needed(ctx context.Context, r request) (jobwire.NeededPage, error) {
	switch {
	case r.worker == nil:
		return jobwire.NeededPage{}, errdefs.New(errdefs.PermissionDenied, "only a job's own tool may read the jobs that it needs in this way")
	case !jobs.IsRunID(r.worker.call):
		return jobwire.NeededPage{}, nil
	}
	store, err := l.withJobs(ctx)
	if err != nil {
		return jobwire.NeededPage{}, err
	}
	page, err := store.ReadNeeded(ctx, jobs.AttemptOf(r.worker.call), r.After)
	if err != nil {
		return page, err
	}
	tool := forms.Reader{Tables: true}
	for i, job := range page.Jobs {
		page.Jobs[i].ID = r.known(job.ID)
		if page.Jobs[i].Result, err = tool.Pick(job.Result); err != nil {
			return jobwire.NeededPage{}, err
		}
	}
	return page, nil
}
