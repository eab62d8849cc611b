package jobwire

import "github.com/snakepit-go/snakepit/proto/errdefs"

// NotEnded refuses to delete an unfinished job.
func NotEnded(state State) error {
	e := errdefs.New(errdefs.Conflict, "the job is %s, and only a job that has ended is deleted", state)
	e.Hint = "cancel the job first"
	return e
}

// StillNeeded says that some jobs weren't deleted, since a job that may yet run would then miss their outcomes.
func StillNeeded(deleted, kept int64) error {
	e := errdefs.New(errdefs.Conflict, "deleted %d of the jobs, and kept %d that other jobs need, which may still run or be retried", deleted, kept)
	e.Hint = "let the jobs that need them end, or cancel and delete those first"
	return e
}
