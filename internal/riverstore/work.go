package riverstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/riverqueue/river/rivertype"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// writeRetry is the pause while an outcome can't be stored.
	writeRetry = 250 * time.Millisecond
	selectRuns = "SELECT " + jobColumns + ", bytes FROM snakepit.job JOIN snakepit.call USING (seq) WHERE "
)

// work is River's worker. If it returns without a stored outcome, the upkeep rescues the job.
func (s *store) work(ctx context.Context, id, seq int64) {
	defer s.held.remove(id)
	j, call, err := s.readRun(ctx, id, seq)
	if err != nil || !j.exists() {
		return
	}
	if j.Stop != nil {
		s.held.stop(id)
	}
	o := s.cfg.Run(ctx, jobstore.Run{
		Job: j.describe(), Call: call, Attempt: j.attemptName(), Timeout: time.Duration(j.Plan.Timeout) * time.Microsecond, Lost: jobwire.Time(j.Lost),
		Stop: s.held.stopped(id), Report: func(p jobwire.Progress) { s.held.report(id, p) },
	})
	s.held.end(id)
	if o.Verdict != jobstore.Undecided {
		s.storeOutcome(ctx, j, o)
	}
}

// readAhead reads the jobs of some fetched runs together, if their calls are small.
func (s *store) readAhead(ctx context.Context, runs []*rivertype.JobRow) {
	keep := func(rows *sql.Rows) error {
		var call []byte
		j, err := scanJob(rows, &call)
		if err == nil {
			s.held.with(j.run, func(run *heldRun) { run.job, run.call = j, call })
		}
		return err
	}
	for some := range slices.Chunk(runs, 64) {
		var seqs []any
		for _, run := range some {
			seqs = append(seqs, argsOf(run).Seq)
		}
		_ = s.db.reads().each(ctx, keep, selectRuns+"length(bytes) < 65536 AND seq IN "+placeholders(len(seqs)), seqs...) // readRun tries again.
	}
}

// readRun returns a job that doesn't exist if the job has another run by now.
func (s *store) readRun(ctx context.Context, id, seq int64) (j job, call []byte, err error) {
	s.held.with(id, func(run *heldRun) { j, call = run.job, run.call })
	if call != nil {
		return j, call, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), baseTimeout)
	defer cancel()
	scan := func(rows *sql.Rows) (err error) {
		j, err = scanJob(rows, &call)
		return err
	}
	err = s.db.reads().each(ctx, scan, selectRuns+"seq = ? AND run = ?", seq, id)
	return j, call, err
}

// IsWithdrawn implements jobstore.Store.
func (s *store) IsWithdrawn(ctx context.Context, attempt string) (isWithdrawn bool) {
	var seq int64
	_, _ = fmt.Sscanf(attempt, "%d-", &seq) // No job has the seq zero.
	scan := func(rows *sql.Rows) error {
		var paused string
		j, err := scanJob(rows, &paused)
		isWithdrawn = err == nil && j.attemptName() == attempt && (j.id == "" || j.Stop != nil || paused != "")
		return err
	}
	_ = s.read(ctx, func(ctx context.Context, db statements) error {
		return db.each(ctx, scan, "SELECT "+jobColumns+", (SELECT paused FROM snakepit.store) FROM snakepit.job WHERE seq = ?", seq)
	})
	return isWithdrawn
}

// storeOutcome tries for as long as the host runs, and once more at its stop.
func (s *store) storeOutcome(ctx context.Context, j job, o jobstore.Outcome) {
	finish := func(_ context.Context, c *change) error {
		c.finish(j, o)
		return nil
	}
	for {
		isLastTry := ctx.Err() != nil
		err := s.write(context.WithoutCancel(ctx), &step{seqs: []int64{j.seq}, size: min(len(o.Result), jobwire.MaxValue), apply: finish})
		if err == nil || isLastTry {
			return
		}
		sleep.For(ctx, writeRetry)
	}
}
