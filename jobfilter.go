package snakepit

import (
	"context"
	"iter"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// JobFilter selects jobs. An empty field lets every job through.
type JobFilter struct {
	State   JobState
	Session string
	Caller  string // as in [Job]
	Tool    string
	Prefix  string // the start of the id
	// Since and Until bound when a job has ended, or else when it's due. Until itself is outside.
	Since, Until time.Time
}

func (f JobFilter) request(op jobwire.Op) jobwire.Request {
	return jobwire.Request{
		Op: op, State: jobwire.State(f.State), Session: f.Session, Caller: f.Caller, Tool: f.Tool, Prefix: f.Prefix,
		Since: jobwire.Micros(f.Since), Until: jobwire.Micros(f.Until),
	}
}

// Jobs lists the stored jobs that c may see: running ones, then queued ones by their due times, then ended ones, the latest
// first; with a Prefix, by their ids. It reads a page at a time, so a job that changes meanwhile can be missed or come twice.
// An error ends the sequence.
func Jobs(ctx context.Context, c Caller, filter JobFilter) iter.Seq2[*Job, error] {
	return func(yield func(*Job, error) bool) {
		request := filter.request(jobwire.List)
		for {
			var page jobwire.Page
			if err := c.Call(ctx, jobwire.Tool, request, &page); err != nil {
				yield(nil, err)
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

// CancelJobs cancels the unfinished jobs that fit a filter, and counts them. After an error, some may be cancelled.
// Errors: invalid_arguments for an empty filter.
func CancelJobs(ctx context.Context, c Caller, filter JobFilter) (int, error) {
	return changeJobs(ctx, c, filter.request(jobwire.CancelAll))
}

// RetryJobs runs the failed jobs again that fit a filter, or with that State the cancelled ones, and counts them. After an error,
// some may be retried. Errors: invalid_arguments for an empty filter or another State; rate_limited for a caller's quota;
// conflict if it has skipped jobs that don't fit their tools' present code, and has retried the others.
func RetryJobs(ctx context.Context, c Caller, filter JobFilter) (int, error) {
	return changeJobs(ctx, c, filter.request(jobwire.RetryAll))
}

// DeleteJobs deletes the ended jobs that fit a filter, with their arguments, results and attempts, and counts them. Their ids are
// then free, so a repeated submission runs again. After an error, some may be deleted. Errors: invalid_arguments for an empty
// filter or an unfinished State; conflict if it has kept jobs whose outcomes other jobs still need, and has deleted the others.
func DeleteJobs(ctx context.Context, c Caller, filter JobFilter) (int, error) {
	return changeJobs(ctx, c, filter.request(jobwire.DeleteAll))
}

func changeJobs(ctx context.Context, c Caller, request jobwire.Request) (int, error) {
	var count jobwire.Count
	err := c.Call(ctx, jobwire.Tool, request, &count)
	return int(count.Jobs), err
}
