package storedjobs

import (
	"context"
	"fmt"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// These bound what one request stores, and so how long other writers wait for it.
const (
	maxParts     = 1000
	maxPartBytes = 4 << 20
)

// submitMany answers jobwire.SubmitMany.
func (l *Layer) submitMany(ctx context.Context, r request) (jobwire.Submitted, error) {
	var answer jobwire.Submitted
	switch {
	case r.worker == nil:
		return answer, errdefs.New(errdefs.PermissionDenied, "only a tool may submit many jobs in one request; send single submissions side by side")
	case r.Job == nil || r.ID == "" || len(r.Parts) == 0:
		return answer, errdefs.New(errdefs.InvalidArguments, "the request lacks its job, its id or its parts")
	}
	if err := l.checkReachOfTool(ctx, r.caller, r.part(0).Request); err != nil {
		return answer, err
	}
	var jobs []jobstore.New
	store := l.store.Load()
	if store != nil {
		jobs = l.checkParts(ctx, r)
	}
	var err error
	stored := 1
	if len(jobs) == 0 { // A single submission explains a refusal, finds a repeat, and makes the store.
		_, err = l.submit(ctx, r.part(0))
	} else {
		stored, err = (*store).SubmitMany(ctx, jobs)
	}
	for i := range stored {
		answer.IDs = append(answer.IDs, r.known(r.id(r.part(i).ID)))
	}
	return answer, err
}

// checkParts returns the first jobs of a request, up to one that is refused.
func (l *Layer) checkParts(ctx context.Context, r request) (jobs []jobstore.New) {
	for size := 0; len(jobs) < min(len(r.Parts), maxParts) && size < maxPartBytes; {
		part := r.part(len(jobs))
		if refuseScheduleID(r.id(part.ID)) != nil || l.checkReachOfTool(ctx, r.caller, part.Request) != nil {
			break
		}
		job, err := l.check(ctx, part)
		if err != nil {
			break
		}
		jobs, size = append(jobs, job), size+len(job.Call)
	}
	return jobs
}

// part returns the single submission of one of a request's parts.
func (r request) part(i int) request {
	job := *r.Job
	job.Args = r.Parts[i]
	r.Request = jobwire.Request{Op: jobwire.Submit, ID: fmt.Sprintf("%s-%d", r.ID, r.First+int64(i)), Job: &job}
	return r
}
