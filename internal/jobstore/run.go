package jobstore

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Run is one attempt of a job, as a node holds it.
type Run struct {
	Job     jobwire.Job
	Call    []byte
	Timeout time.Duration // zero: the plan has none
	// Lost is when a node got this attempt and then was lost, by Store.Now; zero: no node may have begun it.
	Lost time.Time
	// Stop ends when the job is cancelled.
	Stop context.Context //nolint:containedctx // It bounds nothing.
	// Report notes the tool's progress. It doesn't block.
	Report func(jobwire.Progress)
}

// Outcome is how a [Run] has ended.
type Outcome struct {
	Verdict Verdict
	Result  []byte
	Err     error
	// Node and Worker have run the attempt; empty: that isn't known.
	Node, Worker string
}

// Verdict says what follows a [Run].
type Verdict uint8

// The verdicts. Files hold their numbers.
const (
	// Ended uses the attempt up. An idempotent job is tried again after an error, and a repeating job runs again.
	Ended Verdict = iota
	// Rejected is Ended with an error that another attempt would get too.
	Rejected
	// Revoked ends the job with all its repetitions.
	Revoked
	// NotBegun costs no attempt, and the job keeps its place. With an error it waits a moment.
	NotBegun
	// Undecided says that the call may go on without this node. The run comes again, with Lost set.
	Undecided
)

// IsCrash reports whether an attempt has ended with its worker.
func IsCrash(err error) bool {
	reason := errdefs.ReasonOf(err)
	return reason == errdefs.WorkerCrashed || reason == errdefs.WorkerHung
}
