package jobwire

import (
	"strings"
	"time"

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
