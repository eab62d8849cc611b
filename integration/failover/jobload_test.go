//go:build integration && linux

package failover_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// jobsPerFault leaves out the jobs that tools submit.
	jobsPerFault = 20
	// submitters work side by side. The first sessionsWithJobs of them have a session each.
	submitters       = 8
	sessionsWithJobs = 3
	submitTimeout    = 5 * time.Second
	// childDelay is the delay of a job that a tool submits.
	childDelay = 300 * time.Millisecond
)

// errands submits the jobs of errands.py.
type errands struct {
	site     *site
	clients  []*client.Client
	hasNeeds bool          // the last job of each submitter without a session needs its other ones
	skew     time.Duration // by which the store's clock is ahead of the test's, the hosts' and the workers'

	mu  sync.Mutex // guards all until the submissions have ended
	all []*errand
}

// add names a job, and makes it one of those that are judged.
func (l *errands) add(e errand) *errand {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.name = fmt.Sprint("job-", len(l.all))
	l.all = append(l.all, &e)
	return &e
}

// submitSome starts to submit the jobs of one fault. The returned function waits until all are accepted.
func (l *errands) submitSome(dice *rand.Rand) (awaitAccepted func()) {
	var lanes [submitters][]*errand
	for range jobsPerFault {
		lane := dice.IntN(submitters)
		e := l.add(drawErrand(dice, len(l.clients)))
		if dice.IntN(8) == 0 {
			e.child = e.name + "-child"
		}
		if lane < sessionsWithJobs {
			e.session = fmt.Sprint("session-", lane)
		}
		lanes[lane] = append(lanes[lane], e)
	}
	for _, lane := range lanes[sessionsWithJobs:] {
		if last := len(lane) - 1; l.hasNeeds && last > 0 {
			lane[last].needs = lane[:last]
		}
	}
	var submitting sync.WaitGroup
	l.site.t.Cleanup(submitting.Wait)
	for _, lane := range lanes {
		submitting.Go(func() {
			for _, e := range lane {
				pause(l.site.t.Context(), e.pause)
				l.submit(e)
			}
		})
	}
	return func() {
		submitting.Wait()
		if l.site.t.Failed() {
			l.site.t.FailNow()
		}
	}
}

func drawErrand(dice *rand.Rand, nodes int) errand {
	e := errand{node: dice.IntN(nodes), pause: between(dice, 0, 700*time.Millisecond), isIdempotent: dice.IntN(4) == 0}
	switch dice.IntN(10) {
	case 0:
		e.lasts = between(dice, time.Second, 3*time.Second)
	case 1, 2, 3:
		e.lasts = between(dice, 20*time.Millisecond, 400*time.Millisecond)
	}
	if dice.IntN(3) == 0 {
		e.delay, e.isByClock = between(dice, time.Millisecond, 8*time.Second), dice.IntN(2) == 0
	}
	return e
}

// submit repeats a job's id, on one node after the other unless the job keeps to its node, until it's accepted.
func (l *errands) submit(e *errand) {
	ctx, cancel := context.WithTimeout(l.site.t.Context(), 2*patience)
	defer cancel()
	e.sent = time.Now()
	plan := snakepit.Plan{After: e.delay, Every: e.every}
	if e.isByClock {
		plan = snakepit.Plan{At: e.sent.Add(e.delay + l.skew)}
	}
	var needs []string
	for _, part := range e.needs {
		needs = append(needs, part.name)
		plan.Needs = snakepit.AllEnded(needs...)
	}
	for node := e.node; ctx.Err() == nil; {
		sent := time.Now()
		_, err := snakepit.Submit(ctx, l.clients[node%len(l.clients)], e.tool(), e.arguments(), plan, e.options()...)
		if e.dueFrom.IsZero() && (err == nil || errdefs.MayHaveRun(err)) { // A clear refusal has stored nothing.
			e.dueFrom = l.dueOf(plan, sent)
		}
		if err == nil {
			e.accepted = time.Now()
			e.dueBy = l.dueOf(plan, e.accepted)
			return
		}
		e.refusals = append(e.refusals, err)
		if !e.keepsToNode {
			node++
		}
		pause(ctx, 100*time.Millisecond)
	}
	if l.site.t.Context().Err() == nil {
		l.site.t.Errorf("%s isn't accepted: %v", e.name, e.refusals[len(e.refusals)-1])
	}
}

// dueOf returns a time of the test's clock. A plan's time is one of the store's clock.
func (l *errands) dueOf(plan snakepit.Plan, stored time.Time) time.Time {
	if at := plan.At.Add(-l.skew); at.After(stored) {
		return at
	}
	return stored.Add(plan.After)
}

func (e *errand) tool() string {
	if e.isPoison {
		return "poison"
	}
	return "errand"
}

func (e *errand) arguments() map[string]any {
	if e.isPoison {
		return map[string]any{"job": e.name}
	}
	return map[string]any{"job": e.name, "seconds": e.lasts.Seconds(), "until": e.until, "child": e.child, "after": childDelay.Seconds()}
}

func (e *errand) options() []snakepit.CallOption {
	options := []snakepit.CallOption{snakepit.CallID(e.name), snakepit.Timeout(submitTimeout)}
	if e.session != "" {
		options = append(options, snakepit.Session(e.session))
	}
	if e.isIdempotent {
		options = append(options, snakepit.Idempotent())
	}
	return options
}

func (l *errands) awaitStarts(e *errand, count int) {
	l.site.eventually(fmt.Sprintf("start %d of %s", count, e.name), func() bool {
		starts := slices.DeleteFunc(l.readBook(), func(line errandLine) bool { return line.Job != e.name || line.Kind != "start" })
		return len(starts) >= count
	})
}

// finish waits until all jobs have ended, and gathers what the store and the workers say of them.
func (l *errands) finish() jobHistory {
	stored := l.awaitEnds()
	h := jobHistory{errands: l.all}
	byName := map[string]*errand{}
	for _, e := range l.all {
		byName[e.name] = e
		if e.child != "" {
			byName[e.child] = &errand{name: e.child, session: e.session, parent: e}
			h.errands = append(h.errands, byName[e.child])
		}
	}
	for _, line := range l.readBook() {
		byName[line.Job].note(line)
	}
	for _, e := range h.errands {
		if e.stored = stored[e.id()]; e.stored != nil {
			e.ended = e.stored.Ended.Add(-l.skew)
		}
		delete(stored, e.id())
		if e.isPoison {
			h.poisons = append(h.poisons, e)
		}
	}
	sideBySide(h.errands, func(e *errand) {
		if e.stored != nil {
			e.err = e.stored.Result(l.site.t.Context(), &e.result)
		}
	})
	for id := range stored {
		l.site.t.Errorf("the store has the job %s, which nobody has submitted", id)
	}
	return h
}

// sideBySide does something for each job, with enough goroutines to fill the store's transactions.
func sideBySide(all []*errand, do func(*errand)) {
	const goroutines = 96
	var running sync.WaitGroup
	for some := range slices.Chunk(all, len(all)/goroutines+1) {
		running.Go(func() {
			for _, e := range some {
				do(e)
			}
		})
	}
	running.Wait()
}

// awaitEnds fails if no job ends for as long as patience. It returns all jobs by their ids.
func (l *errands) awaitEnds() map[string]*snakepit.Job {
	var before map[string]*snakepit.Job
	left, lastChange := -1, time.Now()
	for {
		all, unfinished := l.list()
		if len(unfinished) == 0 && left == 0 && len(all) == len(before) { // One list can miss a job that changes meanwhile.
			return all
		}
		if len(unfinished) != left {
			left, lastChange = len(unfinished), time.Now()
		}
		if time.Since(lastChange) > patience {
			l.site.t.Fatalf("%d jobs don't end, such as %+v", left, *unfinished[0])
		}
		before = all
		pause(l.site.t.Context(), 500*time.Millisecond)
	}
}

func (l *errands) list() (all map[string]*snakepit.Job, unfinished []*snakepit.Job) {
	l.site.eventually("a list of the jobs", func() bool {
		all, unfinished = map[string]*snakepit.Job{}, nil
		for job, err := range snakepit.Jobs(l.site.t.Context(), l.clients[0], snakepit.JobFilter{}) {
			if err != nil {
				l.site.t.Logf("the list of jobs: %v", err)
				return false
			}
			if job.ID == tickID {
				continue
			}
			if job.RunOf == "" {
				all[job.ID] = job
			}
			if job.Ended.IsZero() {
				unfinished = append(unfinished, job)
			}
		}
		return true
	})
	return all, unfinished
}

// errandLine is a line of the book.
type errandLine struct {
	Kind string `json:"kind"` // start; or repeated and accepted, for a job that a tool has submitted
	Job  string `json:"job"`
	Time int64  `json:"time"` // ns since 1970
	PID  int    `json:"pid"`
}

// readBook returns the whole lines, by their times.
func (l *errands) readBook() (all []errandLine) {
	text, err := os.ReadFile(l.site.book)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.site.t.Fatal(err)
	}
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		// A kill can cut a write short at the end of a page. The next line then follows that piece.
		var one errandLine
		if err := json.Unmarshal(line[max(0, bytes.LastIndexByte(line, '{')):], &one); err != nil {
			l.site.t.Fatalf("the book has %q: %v", line, err)
		}
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b errandLine) int { return cmp.Compare(a.Time, b.Time) })
	return all
}

// note takes a line of the book. A job that a tool submits has only the book to say when it was due.
func (e *errand) note(line errandLine) {
	at := time.Unix(0, line.Time)
	if e.parent != nil && len(e.parent.starts) > 0 {
		e.dueFrom = e.parent.starts[0].Add(e.parent.lasts + childDelay)
	}
	switch {
	case line.Kind == "start":
		e.starts, e.workers = append(e.starts, at), append(e.workers, line.PID)
	case line.Kind == "repeated":
		e.repeatsByTool++
	case e.dueBy.IsZero():
		e.dueBy = at.Add(childDelay)
	}
}
