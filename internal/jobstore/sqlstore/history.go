package sqlstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	keptAttempts, keptRuns = 100, 100
	maxTraceback           = 16 << 10
	// maxAttemptError bounds the message of an attempt's error. The job's own row has only its beginning.
	maxAttemptError = 8 << 10
	// maxStem leaves an id room for a suffix.
	maxStem = names.MaxID - 32
)

func (c *change) attemptOf(j job, o jobstore.Outcome) jobwire.Attempt {
	began := j.taken
	if j.Lost > longAgo {
		began = j.Lost
	}
	a := jobwire.Attempt{Began: cmp.Or(began, c.now), Ended: c.now, Node: o.Node, Worker: o.Worker, Call: j.attemptName()}
	a.Error = failureWithin(o.Err, func(text string) string { return names.Abridge(text, maxAttemptError) })
	if e := errdefs.Of(o.Err); e != nil && e.Exception != nil {
		a.Traceback = names.Abridge(e.Exception.Traceback, maxTraceback)
	}
	return a
}

// withFailedAttempt adds to a job's history, whose oldest attempt gives way.
func (c *change) withFailedAttempt(j job, a jobwire.Attempt) job {
	encoded := seal(a, nil)
	c.unwritten.attempts = append(c.unwritten.attempts, []any{j.seq, j.Serial, encoded})
	if j.Serial >= keptAttempts {
		c.afterRows("DELETE FROM snakepit.attempt WHERE seq = ? AND serial <= ?", j.seq, j.Serial-keptAttempts)
	}
	j.HistorySize, j.Success = min(j.HistorySize+int64(len(encoded)), keptAttempts*(maxTraceback+2*maxAttemptError)), jobwire.Attempt{}
	return j
}

// keepRun makes a job of its own of a repeating job's run that has ended, and returns the repeating job without that run's
// history. Runs may take an owner to twice its quota; beyond that, one is only counted.
func (c *change) keepRun(j job, o jobstore.Outcome) job {
	run := j
	run.seq, run.parent, run.RunOf, run.Runs = c.lastSeq+1, j.seq, j.id, 0
	run.id = idOfRun(j.id, c.now)
	run.Nonce, run.Sender, run.Plan.Every, run.Plan.Cron, run.Plan.Picked, run.Plan.Zone = rand.Text(), "", 0, "", "", ""
	run.state, run.at, run.OutcomeSize = jobwire.Done, c.now, int64(len(o.Result))
	if o.Err != nil {
		run.state = jobwire.Failed
	}
	if c.checkQuota(j.owner, run.usage(), 2) == nil {
		c.lastSeq++
		c.end(run, run.state, o.Result, o.Err)
		c.afterRows("INSERT INTO snakepit.call SELECT j.seq, bytes FROM snakepit.call c, snakepit.job j WHERE c.seq = ? AND j.seq = ?", j.seq, run.seq)
		c.afterRows("UPDATE snakepit.attempt SET seq = ? WHERE seq = ?", run.seq, j.seq)
		j.Runs++
	} else {
		c.noteEnd(run, o.Err)
		c.afterRows("DELETE FROM snakepit.attempt WHERE seq = ?", j.seq)
	}
	j.HistorySize, j.Success = 0, jobwire.Attempt{}
	return j
}

func idOfRun(id string, ended int64) string {
	return withSuffix(stemOfRuns(id) + time.UnixMicro(ended).UTC().Format(time.RFC3339))
}

// stemOfRuns begins the ids of a repeating job's runs, which sort by their times.
func stemOfRuns(id string) string { return strings.ToValidUTF8(id[:min(len(id), maxStem)], "") + "@" }

// withSuffix makes an id that no caller can have taken.
func withSuffix(id string) string {
	return strings.ToValidUTF8(id[:min(len(id), names.MaxID-9)], "") + "~" + rand.Text()[:8]
}

// trimRuns deletes the runs of a repeating job beyond its last ones. Those of the jobs that it has replaced count too.
// A failed run stays until it expires, like any failed job.
func (s *store) trimRuns(ctx context.Context, j job) error {
	old, err := s.runsBeforeLast(ctx, j.id, maxSteps)
	if err != nil {
		return err
	}
	stays := func(run job) bool { return run.RunOf != j.id || run.state == jobwire.Failed || run.isUnfinished() }
	_, err = s.removeEnded(ctx, slices.DeleteFunc(old, stays), func(run job) bool { return !stays(run) })
	return err
}

// runsBeforeLast returns up to limit runs of the repeating job with an id, the newest first. It skips the last keptRuns.
func (s *store) runsBeforeLast(ctx context.Context, id string, limit int) ([]job, error) {
	condition, args := prefixCondition(stemOfRuns(id))
	length := utf8.RuneCountInString(idOfRun(id, s.clock.now())) // Another job's id may begin with the stem.
	return s.db.reads().jobs(ctx, condition+` AND parent + 0 > 0 AND length(id) = ? ORDER BY id COLLATE "C" DESC LIMIT ? OFFSET ?`, append(args, length, limit, keptRuns)...)
}

// Read implements jobstore.Jobs.
func (s *store) Read(ctx context.Context, id string) (jobwire.Record, error) {
	j, outcome, err := s.readOutcome(ctx, id)
	if err == nil && !j.exists() {
		err = errNoJob(id)
	}
	if err != nil {
		return jobwire.Record{}, err
	}
	r := jobwire.Record{Job: j.describe(), Attempts: []jobwire.Attempt{}, Call: j.attemptName()}
	if outcome != nil {
		r.Result, _ = decodeOutcome(outcome) // The attempts have the error.
	}
	addAttempt := func(row Row) error {
		var encoded []byte
		var a jobwire.Attempt
		err := row.Scan(&encoded)
		if !unseal(encoded, nil, &a) {
			a = jobwire.Attempt{Error: failureOf(errdefs.New(errdefs.Internal, "the record of this failed attempt is damaged"))}
		}
		r.Attempts = append(r.Attempts, a)
		return err
	}
	addNeed := func(row Row) error {
		var needed job
		err := row.Scan(&needed.id, &needed.state)
		r.Needs, r.NeedStates = append(r.Needs, needed.id), append(r.NeedStates, needed.describe().State)
		return err
	}
	err = s.read(ctx, func(ctx context.Context, db statements) (err error) {
		r.Args, err = db.readCall(ctx, "seq = ?", j.seq)
		return cmp.Or(
			err,
			db.each(ctx, addAttempt, "SELECT record FROM snakepit.attempt WHERE seq = ? ORDER BY serial", j.seq),
			db.each(ctx, addNeed, "SELECT id, state FROM snakepit.need n JOIN snakepit.job j ON j.seq = n.needed WHERE n.seq = ? AND id IS NOT NULL ORDER BY needed", j.seq),
		)
	})
	if err == nil && r.Args == nil {
		err = errNoJob(id)
	}
	if j.Success.Ended != 0 {
		r.Attempts = append(r.Attempts, j.Success)
	}
	r.Job.Error = wholeError(r)
	return r, err
}

// wholeError returns a job's error with the longer text that its last attempt has kept.
func wholeError(r jobwire.Record) *jobwire.Failure {
	short := r.Job.Error
	if short == nil || len(r.Attempts) == 0 {
		return short
	}
	last := r.Attempts[len(r.Attempts)-1].Error
	if last == nil || last.Reason != short.Reason || shorten(last.Message) != short.Message {
		return short
	}
	return last
}
