package sqlstore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// erasePoll is how often EraseSession looks whether the jobs that it has cancelled have ended.
const erasePoll = 20 * time.Millisecond

// EraseSession implements jobstore.Store.
func (s *store) EraseSession(ctx context.Context, session string) error {
	if s.db.IsShared {
		if err := s.emptyInbox(ctx); err != nil {
			return s.db.explain(err)
		}
	}
	for filter := (jobstore.Filter{Session: session}); ; {
		left, err := s.statesOfSession(ctx, session)
		switch {
		case err != nil || len(left) == 0:
			return err
		case slices.ContainsFunc(left, job.isUnfinished):
			_, err = s.CancelAll(ctx, filter, errdefs.New(errdefs.Cancelled, "the job's session was erased"))
		case len(left) == 1 && left[0].state == stateUnreadable:
			e := errdefs.New(errdefs.Conflict, "the session has damaged jobs, which are kept as unreadable in the table job")
			e.Hint = "delete those rows, and the rows with their seq in the tables call, outcome and attempt"
			return e
		default:
			_, err = s.DeleteAll(ctx, filter)
		}
		if err != nil {
			return err
		}
		if !sleep.For(ctx, erasePoll) {
			return errdefs.Ended(ctx, "while the session's jobs were stopped")
		}
	}
}

// statesOfSession returns a job with nothing but its state for each state that a session's jobs have.
func (s *store) statesOfSession(ctx context.Context, session string) (all []job, err error) {
	scan := func(row Row) error {
		all = append(all, job{})
		return row.Scan(&all[len(all)-1].state)
	}
	err = s.read(ctx, func(ctx context.Context, db statements) error {
		return db.each(ctx, scan, "SELECT DISTINCT state FROM snakepit.job WHERE line = ? AND line <> ''", lineOfSession(session))
	})
	return all, err
}

// Scrub implements jobstore.Store.
func (s *store) Scrub(ctx context.Context) error {
	err := s.write(ctx, &step{apply: func(_ context.Context, c *change) error {
		// A party may be named after a session, and its turn would stay until its deleted job was due.
		c.afterRows("DELETE FROM snakepit.turn WHERE NOT EXISTS (SELECT 1 FROM snakepit.job j WHERE j.pool = turn.pool AND j.party = turn.party AND j.ready > 0)")
		return nil
	}})
	if err != nil {
		return err
	}
	if s.db.Rewrite != nil {
		if err := s.db.Rewrite(ctx); err != nil {
			return s.db.explain(err)
		}
	}
	if len(s.findKeptOutcomes()) > 0 {
		return errors.New("the files " + unstoredFile("*") + " from the last stop aren't in the database yet; delete those that the log calls damaged")
	}
	return nil
}
