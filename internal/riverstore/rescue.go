package riverstore

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

const (
	// liveNodes selects the nodes whose heartbeats are recent. Taking a live node for lost is harmless: both read one call.
	liveNodes = "FROM snakepit.node WHERE seen > clock_timestamp() - interval '3 seconds'"
	// strandedAfter is how long a run waits for a fetch. Its node or its pool may be gone.
	strandedAfter = 5 * time.Second
	// fetchTakes is how long this node may take to hold a run that it has fetched.
	fetchTakes = time.Second
	// longAgo is job.Lost when nobody knows the time.
	longAgo = 1
)

// beat tells the other nodes that this node still holds its runs, and that its last start is over.
func (s *store) beat(ctx context.Context) error {
	const query = `WITH old AS (DELETE FROM snakepit.node WHERE seen < clock_timestamp() - interval '1 minute' AND id <> ?)
		INSERT INTO snakepit.node VALUES (?, ?, ?, clock_timestamp())
		ON CONFLICT (id) DO UPDATE SET start = excluded.start, owner = excluded.owner, seen = excluded.seen`
	return s.db.in(s.db.Writer).exec(ctx, query, s.cfg.Node, s.cfg.Node, s.node, s.cfg.Owner)
}

// rescue gives a new run to each running job that no live node holds.
func (s *store) rescue(ctx context.Context, running []job) error {
	running = slices.DeleteFunc(slices.Clone(running), func(j job) bool { return s.held.has(j.run) })
	if len(running) == 0 {
		return nil
	}
	live, err := s.readLiveNodes(ctx)
	if err != nil {
		return err
	}
	for some := range slices.Chunk(running, maxSteps) {
		runs, err := s.readRuns(ctx, some)
		if err != nil {
			return err
		}
		lostAt := map[int64]int64{}
		var unfetched []job
		for _, j := range some {
			run := runs[j.run]
			if run == nil || run.AttemptedAt != nil {
				lostAt[j.run] = s.lostAt(run, live)
			} else if j.Lost == 0 && time.Since(run.CreatedAt) > strandedAfter {
				unfetched = append(unfetched, j)
			}
		}
		if err := s.changeEach(ctx, unfetched, func(c *change, current []job) error { return c.takeBack(ctx, current) }); err != nil {
			return err
		}
		lost := slices.DeleteFunc(some, func(j job) bool { return lostAt[j.run] == 0 })
		err = s.changeEach(ctx, lost, func(c *change, current []job) error {
			return c.rescue(ctx, current, func(j job) int64 { return lostAt[j.run] })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// lostAt returns the earliest time at which a lost run's call may have begun; zero: the run isn't lost.
func (s *store) lostAt(run *rivertype.JobRow, live map[string]bool) int64 {
	if run == nil {
		return longAgo
	}
	holder := run.AttemptedBy[len(run.AttemptedBy)-1]
	isHeld := live[holder]
	if holder == s.node {
		isHeld = s.held.has(run.ID) || time.Since(*run.AttemptedAt) < fetchTakes
	}
	if isHeld {
		return 0
	}
	return run.AttemptedAt.UnixMicro()
}

// takeBack queues those jobs again whose runs no node has fetched.
func (c *change) takeBack(ctx context.Context, jobs []job) error {
	for _, j := range slices.DeleteFunc(jobs, func(j job) bool { return j.Lost != 0 }) {
		var deleted int64
		if err := c.one(ctx, []any{&deleted}, "DELETE FROM snakepit.river_job WHERE id = ? AND state = 'available' RETURNING id", j.run); err != nil {
			return err
		}
		if deleted != 0 {
			c.finish(j, jobstore.Outcome{Verdict: jobstore.NotBegun})
		}
	}
	return nil
}

// rescue replaces the runs of those jobs that have a time of loss. A job keeps the time of its first loss.
func (c *change) rescue(ctx context.Context, jobs []job, lostAt func(job) int64) error {
	var lost []job
	for _, j := range jobs {
		if j.state == jobwire.Running && lostAt(j) != 0 {
			j.Lost = min(cmp.Or(j.Lost, c.now), lostAt(j))
			c.remember(j)
			lost = append(lost, j)
		}
	}
	return c.startRuns(ctx, lost)
}

func (s *store) readRuns(ctx context.Context, jobs []job) (map[int64]*rivertype.JobRow, error) {
	var ids []int64
	for _, j := range jobs {
		ids = append(ids, j.run)
	}
	list, err := s.river.JobList(ctx, river.NewJobListParams().IDs(ids...).First(len(ids)))
	if err != nil {
		return nil, err
	}
	runs := map[int64]*rivertype.JobRow{}
	for _, run := range list.Jobs {
		runs[run.ID] = run
	}
	return runs, nil
}

func (s *store) readLiveNodes(ctx context.Context) (map[string]bool, error) {
	live := map[string]bool{}
	if !s.db.IsShared {
		return live, nil
	}
	scan := func(rows *sql.Rows) error {
		var id string
		err := rows.Scan(&id)
		live[id] = true
		return err
	}
	return live, s.db.reads().each(ctx, scan, "SELECT start "+liveNodes+" AND owner = ?", s.cfg.Owner)
}

// adopt takes over the store of another registry, as after a restore. That registry knew which calls had begun, and the
// store may be older than their runs. So the jobs are paused, and no running job is taken for one that hasn't begun.
func (s *store) adopt(ctx context.Context) error {
	tx, err := s.db.Writer.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer rollBack(tx)
	c, err := s.newChange(ctx, tx)
	if err != nil || c.checkOwner() == nil {
		return err
	}
	if err := c.refuseOwnerThatLives(ctx); err != nil {
		return err
	}
	running, err := c.jobs(ctx, "state = 'running'")
	if err != nil {
		return err
	}
	c.owner = s.cfg.Owner
	if err := c.setPaused(ctx, pausedByRestore); err != nil {
		return err
	}
	if err := c.rescue(ctx, running, func(job) int64 { return longAgo }); err != nil {
		return err
	}
	if err := c.flush(ctx); err != nil {
		return err
	}
	return tx.Commit()
}

func (c *change) refuseOwnerThatLives(ctx context.Context) error {
	if !c.isShared {
		return nil
	}
	var live int
	if err := c.one(ctx, []any{&live}, "SELECT count(*) "+liveNodes+" AND owner = ?", c.owner); err != nil || live == 0 {
		return err
	}
	return c.checkOwner()
}
