package sqlstore

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// firstLook is the first pause of a reader that waits for a job, which another node may end.
const firstLook = 10 * time.Millisecond

// Get implements jobstore.Jobs.
func (s *store) Get(ctx context.Context, id string) (jobwire.Job, error) {
	j, err := s.find(ctx, id)
	j.IsDeferred = j.IsDeferred && !s.isOnlyRecord(j, s.clock.now()) // Its key is free.
	d := j.describe()
	if now := s.clock.now(); j.repeats() && j.state == jobwire.Queued && j.at <= now {
		next := j.Plan.after(j.at)
		d.HasMissedRun = next != 0 && next <= now
	}
	return d, err
}

// find also has a job that a program has just committed.
func (s *store) find(ctx context.Context, id string) (job, error) {
	return s.findBy(ctx, "SELECT "+jobColumns+" FROM snakepit.job WHERE id = ?", id)
}

// findBy is find with a query that takes the id, and gives jobColumns and then further columns.
func (s *store) findBy(ctx context.Context, query, id string, further ...any) (job, error) {
	if !isStorable(id) {
		return job{}, errNoJob(id)
	}
	var found job
	scan := func(row Row) (err error) {
		found, err = scanJob(row, further...)
		return err
	}
	err := s.read(ctx, func(ctx context.Context, db statements) error {
		if err := s.awaitInbox(ctx, id); err != nil {
			return err
		}
		return db.each(ctx, scan, query, id)
	})
	switch {
	case err != nil:
		return job{}, err
	case found.unreadable != nil:
		s.damaged.note(found)
		return job{}, errDamagedRow()
	case !found.exists():
		return job{}, errNoJob(id)
	}
	return found, nil
}

func (s *store) awaitInbox(ctx context.Context, id string) error {
	if !s.db.IsShared {
		return nil
	}
	var waiting int
	if err := s.db.reads().one(ctx, []any{&waiting}, "SELECT count(*) FROM snakepit.inbox WHERE id = ? AND NOT unreadable", id); err != nil || waiting == 0 {
		return err
	}
	return s.emptyInbox(ctx)
}

// read bounds a caller's read, and explains its error.
func (s *store) read(ctx context.Context, query func(context.Context, statements) error) error {
	if err := s.refuseAway(); err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	err := query(bounded, s.db.reads())
	if err != nil && ctx.Err() != nil {
		return errdefs.Ended(ctx, "while the jobs were read")
	}
	return s.db.explain(err)
}

// Await implements jobstore.Jobs. Once it has seen the job, it outlasts an absence of the database.
func (s *store) Await(ctx context.Context, id string, see func(jobwire.Job) error) ([]byte, error) {
	woken, leave := s.waiters.add(id)
	defer leave()
	var last job
	for pause := firstLook; ; pause = min(2*pause, upkeepEvery) {
		j, outcome, err := s.readOutcome(ctx, id)
		if err != nil && (!last.exists() || errdefs.ReasonOf(err) != errdefs.HostUnreachable) {
			return nil, err
		}
		if err == nil && j.exists() {
			if j.state != last.state { // The call of a job that has just been taken is about to begin.
				pause = firstLook
			}
			last = j
			if err := see(j.describe()); err != nil {
				return nil, err
			}
		}
		if outcome != nil {
			return decodeOutcome(outcome)
		}
		select {
		case <-woken:
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, errdefs.Ended(ctx, "while the job was waited for; it goes on")
		}
	}
}

// readOutcome returns no outcome for a job that has none.
func (s *store) readOutcome(ctx context.Context, id string) (j job, outcome []byte, err error) {
	const query = "SELECT " + jobColumns + ", (SELECT bytes FROM snakepit.outcome o WHERE o.seq = j.seq) FROM snakepit.job j WHERE id = ?"
	j, err = s.findBy(ctx, query, id, &outcome)
	switch {
	case err != nil || j.OutcomeSize == 0:
		return j, nil, err
	case !j.OutcomeSum.matches(outcome):
		return j, nil, errDamagedOutcome(id)
	}
	return j, outcome, nil
}

// selectCalls reads a call together with the row that has its checksum, since a schedule's call may change.
const selectCalls = "SELECT " + jobColumns + ", bytes FROM snakepit.job LEFT JOIN snakepit.call USING (seq) WHERE "

// readCall returns the call of the job that a condition selects; nil: there is no such job.
func (s statements) readCall(ctx context.Context, condition string, args ...any) (call []byte, err error) {
	scan := func(row Row) error {
		j, err := scanJob(row, &call)
		if err == nil && (j.unreadable != nil || !j.CallSum.matches(call)) {
			return errDamagedCall()
		}
		return err
	}
	if err := s.each(ctx, scan, selectCalls+condition, args...); err != nil {
		return nil, err
	}
	return call, nil
}

// waiters has a channel for each reader that waits for a job.
type waiters struct {
	mu   sync.Mutex // guards byID
	byID map[string]map[chan struct{}]bool
}

func (w *waiters) add(id string) (woken <-chan struct{}, leave func()) {
	own := make(chan struct{}, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byID[id] == nil {
		w.byID[id] = map[chan struct{}]bool{}
	}
	w.byID[id][own] = true
	return own, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.byID[id], own)
		if len(w.byID[id]) == 0 {
			delete(w.byID, id)
		}
	}
}

func (w *waiters) wake(ids []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		for woken := range w.byID[id] {
			select {
			case woken <- struct{}{}:
			default:
			}
		}
	}
}
