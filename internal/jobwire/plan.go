package jobwire

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	maxAttempts = 1000
	// horizon bounds each time and duration of a plan.
	horizon = 100 * 365 * 24 * time.Hour
)

// CheckPlan refuses a plan that is submitted now, as far as that needs no reading of its cron line.
func (s Submission) CheckPlan(now int64) error {
	most := horizon.Microseconds()
	switch {
	case s.At != 0 && s.After != 0:
		return refusePlan("a plan has a time or a delay, and this one has both")
	case s.Every != 0 && s.Cron != "":
		return refusePlan("a plan has an interval or a cron line, and this one has both")
	case s.Zone != "" && strings.TrimSpace(s.Cron) == "":
		return refusePlan("a time zone is for a cron line, and this plan has none")
	case s.Cron != "" && strings.TrimSpace(s.Cron) == "":
		return refusePlan("the cron line is blank")
	case s.Every != 0 && s.Every < time.Second.Microseconds():
		return refusePlan("the interval must be at least a second")
	case s.Timeout < 0:
		return refusePlan("the timeout is negative")
	case s.At > now+most || max(s.After, s.Every, s.Timeout) > most:
		return refusePlan("a plan reaches 100 years ahead at most; check the unit of its times")
	case s.Attempts < 0 || s.Attempts > maxAttempts:
		return refusePlan("a job has 1 to %d attempts, not %d", maxAttempts, s.Attempts)
	case len(s.Needs) > MaxNeeds:
		return refusePlan("a job can need %d jobs, not %d; let it need jobs that each need a part of them", MaxNeeds, len(s.Needs))
	case len(s.Needs) > 0 && (s.Every != 0 || s.Cron != ""):
		return refusePlan("a repeating job can't need other jobs; let its tool submit them")
	case s.Attempts > 1 && !s.Idempotent:
		e := refusePlan("only an idempotent job has several attempts")
		e.Hint = "mark the tool or the job as idempotent, if it may run twice"
		return e
	}
	return nil
}

func refusePlan(format string, args ...any) *errdefs.Error {
	return errdefs.New(errdefs.InvalidArguments, format, args...)
}

// NeedsCorrection reports whether an error's class says that the same call would fail again. Its job has no further attempt.
func NeedsCorrection(err error) bool {
	classes := []error{errdefs.ErrNotFound, errdefs.ErrInvalid, errdefs.ErrExists, errdefs.ErrDenied}
	return slices.ContainsFunc(classes, func(class error) bool { return errors.Is(err, class) })
}

// CheckFilter refuses a filter that is wrong, or that would change all jobs.
func (r Request) CheckFilter() error {
	switch {
	case r.State != "" && !slices.Contains(StateNames(), string(r.State)):
		return errdefs.New(errdefs.InvalidArguments, "a job is queued, running, done, failed or cancelled, not %q", names.Cut(string(r.State)))
	case r.Op != List && !r.HasFilter():
		return errdefs.New(errdefs.InvalidArguments, "say which jobs are meant: by state, tool, session, caller, the start of their id, or time")
	case r.Op == RetryAll && r.State != "" && r.State != Failed && r.State != Cancelled:
		return errdefs.New(errdefs.InvalidArguments, "only failed or cancelled jobs are retried, and no %s ones", r.State)
	case r.Op == DeleteAll && (r.State == Queued || r.State == Running):
		return errdefs.New(errdefs.InvalidArguments, "only jobs that have ended are deleted, and no %s ones; cancel those first", r.State)
	}
	return nil
}
