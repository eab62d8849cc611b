package sqlstore

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"time"
	_ "time/tzdata" // A container may have no zones, and each node must know the zone of each job.

	cron "github.com/netresearch/go-cron"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	defaultAttempts   = 5
	longestAskedPause = 7 * 24 * time.Hour
	// cronSyntax is that of crontab(5): five fields, of which the two for days are alternatives.
	cronSyntax = cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.DowOrDom | cron.StepWildcard | cron.LenientSteps
	everyHour  = 1<<24 - 1
	// longestGap is the most years between two runs of a cron line: those between two leap days on one weekday.
	longestGap = 40
)

// plan says when a job runs. Its times and durations are microseconds.
type plan struct {
	First    int64  `json:"first"`        // the first due time, from which Every counts
	At       int64  `json:"at,omitempty"` // as it was asked for, as is After
	After    int64  `json:"after,omitempty"`
	Every    int64  `json:"every,omitempty"`
	Cron     string `json:"cron,omitempty"`
	Picked   string `json:"picked,omitempty"` // Cron with a value for each random range; empty: it has none
	Zone     string `json:"zone,omitempty"`
	Attempts int    `json:"attempts"`
	Timeout  int64  `json:"timeout,omitempty"`
}

// planOf checks the plan of a job that is submitted now.
func planOf(n jobstore.New, now int64) (plan, error) {
	s := n.Plan
	if err := s.CheckPlan(now); err != nil {
		return plan{}, err
	}
	p := plan{First: max(s.At, now+s.After, now), Every: s.Every, Cron: strings.Join(strings.Fields(s.Cron), " "), Zone: s.Zone, Attempts: 1, Timeout: s.Timeout}
	if p.Every != 0 || p.Cron != "" {
		p.At, p.After = s.At, s.After
	}
	if s.Idempotent {
		p.Attempts = cmp.Or(s.Attempts, defaultAttempts)
	}
	if p.Cron != "" {
		p.Picked = pickRandomValues(p.Cron)
		if _, err := p.schedule(); err != nil {
			return plan{}, err
		}
		p.First = p.after(p.First - 1)
	}
	if p.First == 0 {
		return plan{}, refusePlan("the cron line %q names no day that comes", names.Cut(p.Cron))
	}
	return p, p.checkSession(n, now)
}

// checkSession refuses a plan that leaves its session unused for longer than that lives.
func (p plan) checkSession(n jobstore.New, now int64) error {
	const runsToCheck = 400 // The gaps of a cron line differ.
	if n.SessionTTL == 0 {
		return nil
	}
	gap, left, due := p.First-now, n.SessionLeft, p.First
	for range runsToCheck {
		if gap > left.Microseconds() {
			e := refusePlan("the job's session would expire first: it's unused for %s, and session_ttl leaves it %s",
				(time.Duration(gap) * time.Microsecond).Round(time.Millisecond), left.Round(time.Millisecond))
			e.Hint = "raise the pool's knob session_ttl, or submit the job without a session"
			return e
		}
		next := p.after(due)
		if next == 0 {
			break
		}
		gap, left, due = next-due, n.SessionTTL, next
	}
	return nil
}

// after returns the first due time after t; zero: there is none.
func (p plan) after(t int64) int64 {
	if p.Every != 0 && t < p.First {
		return p.First
	}
	if p.Every != 0 {
		return p.First + ((t-p.First)/p.Every+1)*p.Every
	}
	if p.Cron == "" {
		return 0
	}
	schedule, err := p.schedule()
	if err != nil {
		return 0
	}
	next := schedule.Next(time.UnixMicro(t).In(schedule.Location))
	for !next.IsZero() && schedule.Hour&everyHour != everyHour && isRepeatedTime(next) {
		next = schedule.Next(next)
	}
	return jobwire.Micros(next)
}

func (p plan) schedule() (*cron.SpecSchedule, error) {
	zone, err := time.LoadLocation(p.Zone)
	if err != nil || p.Zone == "Local" || p.Zone == "localtime" { // The nodes' own zones may differ.
		return nil, refusePlan("%q is no time zone; give a name such as Europe/Berlin", names.Cut(p.Zone))
	}
	if p.Cron == "@reboot" {
		return nil, refusePlan("@reboot names no time; submit the job when your program starts")
	}
	if strings.Contains(p.Cron, "TZ=") {
		return nil, refusePlan("give the time zone beside the cron line, not in it")
	}
	parsed, err := cron.MustNewParser(cronSyntax).Parse(cmp.Or(p.Picked, p.Cron))
	if err != nil {
		e := refusePlan("the cron line %q is wrong: %s", names.Cut(p.Cron), shorten(err.Error()))
		e.Hint = `it has a minute, an hour, a day, a month and a weekday, as in "0 3 * * *"`
		return nil, e
	}
	spec, isSpec := parsed.(*cron.SpecSchedule)
	if !isSpec {
		return nil, refusePlan("%q is no cron line; a plan has a field of its own for an interval", names.Cut(p.Cron))
	}
	own := *spec
	own.Location, own.MaxSearchYears = zone, longestGap
	return &own, nil
}

// isRepeatedTime reports whether the clocks show t for the second time, after the end of daylight saving time.
func isRepeatedTime(t time.Time) bool {
	changed, _ := t.ZoneBounds()
	_, offset := t.Zone()
	_, formerOffset := changed.Add(-time.Second).Zone()
	return !changed.IsZero() && t.Sub(changed) < time.Duration(formerOffset-offset)*time.Second
}

// pauseAfter returns the pause after an attempt: what its tool has asked for, or else about 1 s, 4 s, 16 s and so on, up to an hour.
func pauseAfter(attempt int, err error) time.Duration {
	if e := errdefs.Of(err); e.Ran && e.RetryAfter > 0 {
		return min(e.RetryAfter, longestAskedPause)
	}
	pause := min(time.Second<<(2*min(attempt-1, 6)), time.Hour)
	pause += rand.N(pause / 10) //nolint:gosec // Jobs that have failed together needn't come back together.
	return max(pause, min(errdefs.Of(err).RetryAfter, time.Hour))
}

// pauseAfterRefusals grows from 0.1 s to 5 s. The refusal itself may ask for up to 5 s at once.
func pauseAfterRefusals(n int, refusal error) time.Duration {
	return min(max(100*time.Millisecond<<min(n-1, 6), errdefs.Of(refusal).RetryAfter), 5*time.Second)
}

func refusePlan(format string, args ...any) *errdefs.Error {
	return errdefs.New(errdefs.InvalidArguments, format, args...)
}
