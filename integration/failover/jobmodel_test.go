//go:build integration && linux

package failover_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// handOver is how long after a host's death a worker may start a job that it already had.
const handOver = 50 * time.Millisecond

// anyWorker stands for the worker of an attempt that has died before it could write its start.
const anyWorker = 0

// errand is one job: its plan, and what its submitter, the workers and the store say of it.
type errand struct {
	name, session string
	isIdempotent  bool
	isPoison      bool // its tool kills its worker
	lasts, delay  time.Duration
	until         string        // a file whose existence ends its work before lasts is over; empty: none
	every         time.Duration // zero: it doesn't repeat
	isByClock     bool          // its plan has a time in place of the delay
	child         string        // the job that its tool submits; empty: none
	parent        *errand       // nil: the test submits it
	needs         []*errand     // must have ended before it starts
	node          int           // which is asked first
	keepsToNode   bool          // no other node is asked
	pause         time.Duration // before its submission

	sent, accepted time.Time // its first submission, and the answer to its last
	dueFrom, dueBy time.Time // it became due between these; dueBy is zero unless it was accepted
	refusals       []error   // of its submissions
	repeatsByTool  int       // of its submission
	starts         []time.Time
	workers        []int // the pid of each start

	stored *snakepit.Job // nil: the store lacks it
	ended  time.Time     // by the test's clock, as all times here
	result string
	err    error
}

// id has the session in front if a tool has submitted the job.
func (e *errand) id() string {
	if e.parent != nil && e.session != "" {
		return e.session + "/" + e.name
	}
	return e.name
}

func (e *errand) String() string {
	var starts []string
	for _, start := range e.starts {
		starts = append(starts, clock(start))
	}
	text := fmt.Sprintf("%s (session %q, idempotent %t, lasts %s, due %s to %s, starts %s", e.name, e.session, e.isIdempotent, e.lasts, clock(e.dueFrom), clock(e.dueBy), starts)
	if e.stored != nil {
		text += fmt.Sprintf(", %s at %s after %d attempts", e.stored.State, clock(e.ended), e.stored.Attempt)
	}
	return text + ")"
}

// jobHistory is a whole run, after the end of all its jobs.
type jobHistory struct {
	errands []*errand
	poisons []*errand // those of errands that kill their workers
	blows   []blow
}

// check returns each broken promise.
func (h jobHistory) check() (broken []error) {
	for _, e := range h.errands {
		if err := errors.Join(h.checkStarts(e), h.checkEnd(e), h.checkOrder(e)); err != nil {
			broken = append(broken, fmt.Errorf("%s: %w", e, err))
		}
	}
	return broken
}

func (h jobHistory) checkStarts(e *errand) error {
	switch {
	case len(e.starts) == 0:
		return nil
	case e.dueFrom.IsZero() || e.starts[0].Before(e.dueFrom):
		return errors.New("it has started early")
	case slices.ContainsFunc(e.needs, func(part *errand) bool { return e.starts[0].Before(part.ended) }):
		return errors.New("it has started before the end of a job that it needs")
	case e.every > 0:
		return checkGrowingPauses(e)
	case len(e.starts) > 1 && !e.isIdempotent:
		return errors.New("it has run twice")
	}
	for i, again := range e.starts[1:] {
		if h.faultBetween(e.starts[i], again) == "" && !h.isPoisoned(e.workers[i], e.dueFrom, again) {
			return errors.New("it has run again, and has met no fault that may fail a job")
		}
	}
	return nil
}

// checkGrowingPauses is for a repeating job whose runs all crash. Its pauses are at least 1 s, 4 s, 16 s and so on.
func checkGrowingPauses(e *errand) error {
	for i, again := range e.starts[1:] {
		if least := time.Second << (2 * i); again.Sub(e.starts[i]) < least {
			return fmt.Errorf("its pause after crash %d is shorter than %s", i+1, least)
		}
	}
	return nil
}

func (h jobHistory) checkEnd(e *errand) error {
	isOwnResult := func(start time.Time) bool { return e.result == fmt.Sprint(e.name, " ", start.UnixNano()) }
	switch {
	case e.stored == nil && (!e.dueBy.IsZero() || len(e.starts) > 0):
		return errors.New("it has vanished")
	case e.stored == nil: // Its parent has failed before it was accepted.
		return nil
	case e.every > 0 && e.stored.State == snakepit.JobCancelled: // The test has cancelled it.
		return nil
	case e.stored.State != snakepit.JobDone:
		return h.checkFailure(e)
	case e.err != nil || !slices.ContainsFunc(e.starts, isOwnResult):
		return fmt.Errorf("it's done, and its result is %q, %w", e.result, e.err)
	}
	return nil
}

func (h jobHistory) checkFailure(e *errand) error {
	mayHaveRun := e.err != nil && (errdefs.MayHaveRun(e.err) || errdefs.Of(e.err).Ran)
	switch {
	case e.err == nil || e.stored.State != snakepit.JobFailed:
		return fmt.Errorf("it's neither done nor failed: %w", e.err)
	case !mayHaveRun && len(e.starts) > 0:
		return fmt.Errorf("it has run, and its error denies that: %w", e.err)
	case !mayHaveRun:
		return fmt.Errorf("a refusal has ended it: %w", e.err)
	case e.isIdempotent && e.stored.Attempt < e.stored.Attempts:
		return fmt.Errorf("it has attempts left: %w", e.err)
	case !slices.Contains([]errdefs.Reason{errdefs.OutcomeUnknown, errdefs.WorkerCrashed}, errdefs.ReasonOf(e.err)):
		return fmt.Errorf("no fault explains its reason: %w", e.err)
	case h.causeOf(e) == "":
		return fmt.Errorf("it has met no fault that may fail a job: %w", e.err)
	}
	return nil
}

// causeOf names the last fault that may have failed a job; empty: none struck while it was under way.
func (h jobHistory) causeOf(e *errand) string {
	from, worker := e.dueFrom, anyWorker
	if last := len(e.starts) - 1; last >= 0 {
		from = e.starts[last]
		if e.stored.Attempt <= len(e.starts) {
			worker = e.workers[last]
		}
	}
	switch {
	case e.isPoison && len(e.starts) > 0:
		return "its own poison"
	case errdefs.ReasonOf(e.err) == errdefs.WorkerCrashed && h.isPoisoned(worker, e.dueFrom, e.ended):
		return "a poison job in its worker"
	}
	return h.faultBetween(from, e.ended)
}

// isPoisoned reports whether a poison job has killed a worker between two times.
func (h jobHistory) isPoisoned(worker int, from, to time.Time) bool {
	const dying = 2 * time.Second // A worker takes further jobs between the poison's line in the book and its end.
	for _, p := range h.poisons {
		for i, start := range p.starts {
			if (worker == anyWorker || worker == p.workers[i]) && start.Add(dying).After(from) && start.Before(to) {
				return true
			}
		}
	}
	return false
}

func (h jobHistory) faultBetween(from, to time.Time) string {
	for _, b := range slices.Backward(h.blows) {
		if b.fault.mayFailJobs && b.began.Before(to) && b.ended.After(from) {
			return b.fault.name
		}
	}
	return ""
}

// checkOrder looks for a job of the session that became due later, and has started earlier. A second attempt becomes due
// anew, and the first attempt may have left no start.
func (h jobHistory) checkOrder(e *errand) error {
	if e.session == "" || len(e.starts) == 0 || e.dueBy.IsZero() || e.stored == nil || e.stored.Attempt > len(e.starts) {
		return nil
	}
	for _, later := range h.errands {
		if later.session == e.session && len(later.starts) > 0 && later.dueFrom.After(e.dueBy) && later.starts[0].Before(e.starts[0]) {
			return fmt.Errorf("it was overtaken by %s", later)
		}
	}
	return nil
}

func (h jobHistory) report() string {
	outcomes, refusals := map[string]int{}, map[string]int{}
	var jobs, repeated int
	var waits []time.Duration
	for _, e := range h.errands {
		if e.stored == nil {
			continue
		}
		jobs++
		outcomes[h.outcomeOf(e)]++
		for _, err := range e.refusals {
			refusals[fmt.Sprintf("%s, may be stored: %t", errdefs.ReasonOf(err), errdefs.MayHaveRun(err))]++
		}
		if e.repeatsByTool > 0 {
			refusals["in a tool"] += e.repeatsByTool
		}
		if len(e.starts) > 1 && e.every == 0 {
			repeated++
		}
		if len(e.starts) > 0 && !e.dueBy.IsZero() {
			waits = append(waits, max(0, e.starts[0].Sub(e.dueBy)))
		}
	}
	return fmt.Sprintf("%d jobs through %d faults; %d have run more than once\n%ssubmissions that failed and were repeated:\n%sfrom due to start: %s\n%s",
		jobs, len(h.blows), repeated, countLines(outcomes), countLines(refusals), spread(waits), h.reportKills())
}

func (h jobHistory) outcomeOf(e *errand) string {
	if e.err == nil || e.stored.State == snakepit.JobCancelled {
		return string(e.stored.State)
	}
	return fmt.Sprintf("%s with %s after %s, started: %t", e.stored.State, errdefs.ReasonOf(e.err), cmp.Or(h.causeOf(e), "no fault"), len(e.starts) > 0)
}

// reportKills has the time from a kill to the next start of a job, for hosts that were started again at once.
func (h jobHistory) reportKills() string {
	var starts []time.Time
	for _, e := range h.errands {
		starts = append(starts, e.starts...)
	}
	slices.SortFunc(starts, time.Time.Compare)
	gaps := map[string][]time.Duration{}
	for _, b := range h.blows {
		next, _ := slices.BinarySearchFunc(starts, b.hostKilled.Add(handOver), time.Time.Compare)
		if !b.hostKilled.IsZero() && b.outage == 0 && next < len(starts) {
			gaps[b.fault.name] = append(gaps[b.fault.name], starts[next].Sub(b.hostKilled))
		}
	}
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(gaps)) {
		fmt.Fprintf(&text, "from %s to the next start: %s\n", name, spread(gaps[name]))
	}
	return text.String()
}

func countLines(counts map[string]int) string {
	var text strings.Builder
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&text, "%6d %s\n", counts[what], what)
	}
	return text.String()
}

func spread(times []time.Duration) string {
	if len(times) == 0 {
		return "none"
	}
	return fmt.Sprintf("median %s, longest %s, of %d", program.Median(times).Round(time.Millisecond), slices.Max(times).Round(time.Millisecond), len(times))
}
