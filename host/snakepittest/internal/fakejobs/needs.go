package fakejobs

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (q *Queue) bindNeeds(j *job) error {
	for _, id := range j.call.Needs {
		needed, err := q.find(id)
		switch {
		case err != nil:
			return err
		case id == j.ID || needed.Every != 0 || needed.Cron != "":
			return errdefs.New(errdefs.InvalidArguments, "job %q can't need %q, which repeats or has its own id", j.ID, id)
		}
		j.needs, j.depth = append(j.needs, needed), max(j.depth, needed.depth+1)
	}
	j.Needs = len(j.needs)
	j.settle()
	return nil
}

// settleAll needs no second pass, since a job comes after those that it needs.
func (q *Queue) settleAll() {
	for _, j := range q.jobs {
		j.settle()
	}
}

// settle brings a job up to date with those that it needs, and reports whether it's queued and may run.
func (j *job) settle() (isFree bool) {
	j.BlockedBy, j.Progress = "", nil
	if j.State != jobwire.Queued {
		return false
	}
	ended := 0
	for _, needed := range j.needs {
		counts := needed.State == jobwire.Done || (needed.Ended != 0 && j.call.AnyEnd)
		switch {
		case !counts && needed.isReplaced:
			j.BlockedBy, j.Error = "", &jobwire.Failure{Reason: string(errdefs.Conflict), Message: "a job that it needs was replaced"}
			j.end(jobwire.Failed)
			return false
		case counts:
			ended++
		case needed.Ended != 0:
			j.BlockedBy = needed.ID
			ended++
		}
	}
	if ended == len(j.needs) && j.BlockedBy == "" {
		return true
	}
	j.Progress = &jobwire.Progress{Done: float64(ended), Total: float64(len(j.needs))}
	return false
}

// runNeeds runs the jobs that a job waits for.
func (q *Queue) runNeeds(ctx context.Context, id string) {
	q.mu.Lock()
	j, err := q.find(id)
	q.mu.Unlock()
	if err != nil {
		return
	}
	for _, needed := range j.call.Needs {
		_, _ = q.Result(ctx, needed, forms.Reader{Tables: true}) // settle reads the outcome.
	}
}

func (j *job) cancelWithNeeds() {
	j.cancel()
	for _, needed := range j.needs {
		needed.cancelWithNeeds()
	}
}
