package sqlstore

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The values of jobwire.Summary.Paused.
const (
	pausedByOperator = "an operator has paused the jobs"
	pausedByNewOwner = "the jobs are paused, because the registry was restored, recovered or replaced: some that wait may have run"
	pausedBySetback  = "the jobs are paused, because their database has lost commits, as by damage, a restore or a failover: " +
		"some that wait may have run, and the latest ones may be missing"
	pausedByLostRegistry = "the jobs are paused, because the registry was lost with all sessions: a job of a session would find that session empty"
	pausedByLoss         = "the jobs are paused, because " + jobstore.File + " was missing or had lost all its content: all earlier jobs are lost, unless you restore a backup"
)

// Cancel implements jobstore.Jobs.
func (s *store) Cancel(ctx context.Context, id string) (jobwire.Job, error) {
	return s.changeExisting(ctx, id, func(c *change, j job) error {
		c.cancel(j, errdefs.New(errdefs.Cancelled, "the job was cancelled"))
		return nil
	})
}

// cancel ends a queued job. A running job ends when its node has stopped it.
func (c *change) cancel(j job, why error) (hasChanged bool) {
	switch {
	case j.state == jobwire.Queued || j.awaitsNeeds():
		c.end(j, jobwire.Cancelled, nil, why)
	case j.state == jobwire.Running && j.Stop == nil:
		j.Stop = failureOf(why)
		c.put(j)
		c.effects.stopped = append(c.effects.stopped, j.run())
	default:
		return false
	}
	return true
}

// CancelAll implements jobstore.Jobs. It begins with the jobs that wait for others and with the latest ones, so that no cancel lets
// another job start.
func (s *store) CancelAll(ctx context.Context, filter jobstore.Filter, why error) (count int64, err error) {
	began := s.clock.now()
	cancel := func(jobs []job) (int64, error) {
		return s.cancelEach(ctx, slices.DeleteFunc(jobs, func(j job) bool { return j.Created > began || j.Stop != nil }), why)
	}
	for before := int64(-1); count > before; { // A job may have changed its state between two reads.
		before = count
		for _, state := range []jobwire.State{stateWaiting, stateBlocked, jobwire.Queued, jobwire.Running} {
			n, err := s.changeAll(ctx, section{states: []jobwire.State{state}, isLatestFirst: true}, filter, cancel)
			count += n
			if err != nil {
				return count, err
			}
		}
	}
	return count, nil
}

func (s *store) cancelEach(ctx context.Context, jobs []job, why error) (count int64, err error) {
	err = s.changeEach(ctx, jobs, func(_ context.Context, c *change, current []job) error {
		count = int64(len(slices.DeleteFunc(current, func(j job) bool { return !c.cancel(j, why) })))
		return nil
	})
	if err != nil {
		return 0, err
	}
	return count, nil
}

// changeAll passes the jobs of a section that fit a filter on, some at a time, and adds the counts up.
func (s *store) changeAll(ctx context.Context, part section, filter jobstore.Filter, change func([]job) (int64, error)) (count int64, err error) {
	for after := (place{}); ; {
		jobs, err := s.readSection(ctx, part, filter, after, maxSteps)
		if err != nil || len(jobs) == 0 {
			return count, err
		}
		after = placeOf(jobs[len(jobs)-1])
		n, err := change(slices.DeleteFunc(jobs, func(j job) bool { return filter.Spares != nil && filter.Spares(j.describe()) }))
		count += n
		if err != nil {
			return count, err
		}
	}
}

// Retry implements jobstore.Jobs.
func (s *store) Retry(ctx context.Context, id string) (jobwire.Job, error) {
	return s.changeExisting(ctx, id, (*change).retry)
}

func (c *change) retry(j job) error {
	switch {
	case j.unreadable != nil:
		return errDamagedRow()
	case j.isUnfinished() && j.repeats():
		e := errdefs.New(errdefs.Conflict, "the job repeats, and goes on; only its runs are retried")
		e.Hint = "a run is a job whose id begins with this one's and @; `snakepit jobs --state failed` lists those that have failed"
		return e
	case j.state == stateBlocked:
		e := errdefs.New(errdefs.Conflict, "the job is blocked by a job that it needs, which has failed or was cancelled")
		e.Hint = "retry that one, which this job names as blocked_by"
		return e
	case j.state != jobwire.Failed && j.state != jobwire.Cancelled:
		e := errdefs.New(errdefs.Conflict, "the job is %s; only a failed or cancelled job is retried", j.describe().State)
		e.Hint = "to run it anew, submit it with replace"
		return e
	case j.Needs.Lost > 0:
		return errLostNeeds()
	}
	if err := c.checkQuota(j.owner, usage{jobs: 1}, 1); err != nil {
		return err
	}
	j = c.inLineOfSchedule(j)
	j.Attempt, j.OutcomeSize = 0, 0
	c.unwritten.outcomes[j.seq] = []byte{resultMark} // It frees the room of the last outcome, and nobody reads it.
	if j.Needs.Total == 0 {
		c.queue(j, c.now)
		return nil
	}
	j.state, j.at = stateWaiting, c.now
	c.settle(j)
	return nil
}

// RunNow implements jobstore.Jobs. The runs after this one keep their times.
func (s *store) RunNow(ctx context.Context, id string) (jobwire.Job, error) {
	return s.changeExisting(ctx, id, (*change).runNow)
}

func (c *change) runNow(j job) error {
	switch {
	case j.unreadable != nil:
		return errDamagedRow()
	case !j.repeats() || !j.isUnfinished():
		e := errdefs.New(errdefs.Conflict, "no run was started, since the job doesn't repeat, or has ended")
		e.Hint = "retry a failed or cancelled job, or submit the job anew with replace"
		return e
	case j.state == jobwire.Running:
		e := errdefs.New(errdefs.Conflict, "the schedule is running now, and its runs don't overlap, so no further run was started")
		e.Hint = "ask again when this run has ended"
		return e
	case j.at > c.now:
		c.leaveQueue(j)
		c.queue(j, c.now)
	}
	return nil
}

// inLineOfSchedule gives a run and its repeating job their common line, which an earlier version hasn't stored.
func (c *change) inLineOfSchedule(run job) job {
	if run.RunOf == "" || run.Session != "" {
		return run
	}
	run.line = lineOfID(run.RunOf)
	if schedule := c.withID(run.RunOf); schedule.repeats() && schedule.line == "" {
		schedule.line = run.line
		c.put(schedule)
	}
	return run
}

// RetryAll implements jobstore.Jobs. It ends at a full quota, and leaves out a job that can't be retried.
func (s *store) RetryAll(ctx context.Context, filter jobstore.Filter) (int64, error) {
	filter.Until = min(cmp.Or(filter.Until, math.MaxInt64), s.clock.now()+time.Millisecond.Microseconds()) // A job may fail again meanwhile.
	return s.changeAll(ctx, section{states: []jobwire.State{filter.State}}, filter, func(jobs []job) (int64, error) {
		var count int64
		var full error
		err := s.changeEach(ctx, jobs, func(_ context.Context, c *change, current []job) error {
			count, full = 0, nil
			for _, j := range current {
				if refusal := c.retry(j); refusal == nil {
					count++
				} else if errdefs.ReasonOf(refusal) == errdefs.RateLimited {
					full = refusal
				}
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
		return count, full
	})
}

// SetPaused implements jobstore.Store.
func (s *store) SetPaused(ctx context.Context, paused bool) error {
	why := ""
	if paused {
		why = pausedByOperator
	}
	return s.write(ctx, &step{apply: func(ctx context.Context, c *change) error { return c.setPaused(ctx, why) }})
}

func (c *change) setPaused(ctx context.Context, why string) error {
	c.paused = why
	return c.exec(ctx, "UPDATE snakepit.store SET paused = ?, owner = ?", why, c.owner)
}

// changeExisting changes the job with an id, and returns it as it is then.
func (s *store) changeExisting(ctx context.Context, id string, apply func(*change, job) error) (jobwire.Job, error) {
	found, err := s.find(ctx, id)
	if err != nil {
		return jobwire.Job{}, err
	}
	return s.changeJob(ctx, &step{ids: []string{id, cmp.Or(found.RunOf, id)}}, func(_ context.Context, c *change) (job, error) {
		j := c.withID(id)
		if !j.exists() {
			return j, errNoJob(id)
		}
		err := apply(c, j)
		return c.withID(id), err
	})
}

// changeJob runs a step that gives a job.
func (s *store) changeJob(ctx context.Context, st *step, apply func(context.Context, *change) (job, error)) (jobwire.Job, error) {
	var changed job
	st.apply = func(ctx context.Context, c *change) (err error) {
		changed, err = apply(ctx, c)
		return err
	}
	if err := s.write(ctx, st); err != nil {
		return jobwire.Job{}, err
	}
	return changed.describe(), nil
}

// changeEach runs a step for jobs that were read before. It gets those that still exist, as they are now.
func (s *store) changeEach(ctx context.Context, jobs []job, apply func(ctx context.Context, c *change, current []job) error) error {
	if len(jobs) == 0 {
		return nil
	}
	st := &step{}
	for _, j := range jobs {
		st.seqs = append(st.seqs, j.seq)
		if j.RunOf != "" && j.line == "" { // for inLineOfSchedule
			st.ids = append(st.ids, j.RunOf)
		}
	}
	st.apply = func(ctx context.Context, c *change) error {
		var current []job
		for _, read := range jobs {
			if j := c.known[read.seq]; j.exists() && j.Nonce == read.Nonce {
				current = append(current, j)
			}
		}
		return apply(ctx, c, current)
	}
	return s.write(ctx, st)
}
