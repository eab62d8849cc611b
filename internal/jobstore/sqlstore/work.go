package sqlstore

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// writeRetry is the pause while an outcome can't be stored.
const writeRetry = 250 * time.Millisecond

// work makes the run of a job that this node has taken. If it returns without a stored outcome, the upkeep rescues the job.
func (s *store) work(ctx context.Context, j job) {
	id := j.run()
	defer s.held.remove(id)
	o := s.attempt(ctx, j)
	s.held.end(id)
	if o.Verdict != jobstore.Undecided {
		s.storeOutcome(ctx, j, o)
	}
	if j.repeats() {
		_ = s.trimRuns(ctx, j) // The next run tries again.
	}
}

func (s *store) attempt(ctx context.Context, j job) jobstore.Outcome {
	id := j.run()
	call, err := s.callOf(ctx, j)
	switch {
	case errors.Is(err, errCallSum):
		e := errDamagedCall()
		e.MayHaveRun = j.Lost != 0 || j.Serial > 0
		return jobstore.Outcome{Verdict: jobstore.Revoked, Err: e}
	case call == nil && j.Lost != 0:
		return jobstore.Outcome{Verdict: jobstore.Undecided}
	case call == nil:
		return jobstore.Outcome{Verdict: jobstore.NotBegun, Err: err}
	case j.Stop != nil:
		s.held.stop(id)
	}
	return s.cfg.Run(ctx, jobstore.Run{
		Job: j.describe(), Call: call, Timeout: time.Duration(j.Plan.Timeout) * time.Microsecond, Lost: jobwire.Time(j.Lost),
		Stop: s.held.stopped(id), Report: func(p jobwire.Progress) { s.held.report(id, p) },
	})
}

// callOf reads a large call outside the writers' lock. It returns nil if the job has another run by now.
func (s *store) callOf(ctx context.Context, j job) (call []byte, err error) {
	if j.CallSum.matches(j.call) {
		return j.call, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), baseTimeout+transferTime(j.CallSize))
	defer cancel()
	call, err = s.db.reads().readCall(ctx, "seq = ? AND taken = ?", j.seq, j.taken)
	return call, s.db.explain(err)
}

// IsWithdrawn implements jobstore.Store.
func (s *store) IsWithdrawn(ctx context.Context, attempt string) (isWithdrawn bool) {
	scan := func(rows Row) error {
		var paused string
		j, err := scanJob(rows, &paused)
		isWithdrawn = err == nil && j.attemptName() == attempt && (j.id == "" || j.Stop != nil || paused != "")
		return err
	}
	_ = s.read(ctx, func(ctx context.Context, db statements) error {
		return db.each(ctx, scan, "SELECT "+jobColumns+", (SELECT paused FROM snakepit.store) FROM snakepit.job WHERE seq = ?", seqOfAttempt(attempt))
	})
	return isWithdrawn
}

// storeOutcome tries for as long as the host runs, and once more at its stop. Then it keeps the outcome for the next start.
func (s *store) storeOutcome(ctx context.Context, j job, o jobstore.Outcome) {
	for {
		isLastTry := ctx.Err() != nil
		isUncontested, err := s.finish(context.WithoutCancel(ctx), j, o)
		switch {
		case err == nil && isUncontested && o.Verdict != jobstore.NotBegun:
			s.cfg.Release(ctx, j.attemptName())
		case err != nil && isLastTry:
			s.keepOutcome(j, o)
		case err != nil:
			sleep.For(ctx, writeRetry)
			continue
		}
		return
	}
}

// finish stores an outcome, and reports whether no other node has held its attempt.
func (s *store) finish(ctx context.Context, ran job, o jobstore.Outcome) (isUncontested bool, err error) {
	st := &step{seqs: []int64{ran.seq}, owners: []string{ran.owner}, size: min(len(o.Result), jobwire.MaxValue)}
	st.apply = func(_ context.Context, c *change) error {
		j := c.known[ran.seq]
		isUncontested = j.run() == ran.run() && !j.WasLost
		c.finish(ran, o)
		return nil
	}
	if err := s.write(ctx, st); err != nil {
		return false, err
	}
	return isUncontested, nil
}
