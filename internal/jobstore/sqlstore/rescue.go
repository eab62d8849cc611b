package sqlstore

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

const (
	// liveNodes selects the nodes whose heartbeats are recent. Taking a live node for lost is harmless: both read one call.
	liveNodes = "FROM snakepit.node WHERE seen > clock_timestamp() - interval '3 seconds'"
	// longAgo is job.Lost when nobody knows the time.
	longAgo = 1
)

// beat tells the other nodes that this node still holds its runs, and that its last start is over.
func (s *store) beat(ctx context.Context) error {
	const query = `WITH old AS (DELETE FROM snakepit.node WHERE seen < clock_timestamp() - interval '1 minute' AND id <> ?)
		INSERT INTO snakepit.node VALUES (?, ?, ?, clock_timestamp())
		ON CONFLICT (id) DO UPDATE SET start = excluded.start, owner = excluded.owner, seen = excluded.seen`
	tx, err := s.db.begin(ctx)
	if err != nil {
		return err
	}
	defer tx.close(ctx)
	if err := s.db.in(tx).exec(ctx, "SET LOCAL idle_in_transaction_session_timeout = '5s'"); err != nil {
		return err
	}
	if err := s.db.in(tx).exec(ctx, query, s.cfg.Node, s.cfg.Node, s.node, s.cfg.Owner); err != nil {
		return err
	}
	return tx.commit(ctx)
}

// rescue takes each running job that no live node holds, at once and beyond the node's limits, since its call may be running.
func (s *store) rescue(ctx context.Context, running []job) error {
	lost := slices.DeleteFunc(slices.Clone(running), func(j job) bool { return s.held.has(j.run()) })
	leavesToOthers := s.db.IsShared && len(s.cfg.Limits()) == 0
	if len(lost) == 0 || leavesToOthers {
		return nil
	}
	live, err := s.readLiveNodes(ctx)
	if err != nil {
		return err
	}
	lost = slices.DeleteFunc(lost, func(j job) bool { return j.Holder != s.node && live[j.Holder] })
	for some := range slices.Chunk(lost, maxSteps) {
		if err := s.changeEach(ctx, some, func(ctx context.Context, c *change, current []job) error { return c.rescue(ctx, some, current) }); err != nil {
			return err
		}
	}
	return nil
}

// rescue takes the jobs that still have the runs which were lost. A job keeps the time of its first loss.
func (c *change) rescue(ctx context.Context, lost, current []job) error {
	for _, j := range current {
		isLost := j.state == jobwire.Running && slices.ContainsFunc(lost, func(was job) bool { return was.run() == j.run() })
		if !isLost || c.store.startRun == nil {
			continue
		}
		j.Lost = cmp.Or(j.Lost, j.taken)
		if err := c.take(ctx, j); err != nil {
			return err
		}
	}
	return nil
}

func (s *store) readLiveNodes(ctx context.Context) (map[string]bool, error) {
	live := map[string]bool{}
	if !s.db.IsShared {
		return live, nil
	}
	scan := func(rows Row) error {
		var id string
		err := rows.Scan(&id)
		live[id] = true
		return err
	}
	return live, s.db.reads().each(ctx, scan, "SELECT start "+liveNodes+" AND owner = ?", s.cfg.Owner)
}

// adopt takes over the store of another registry, as after a restore. That registry knew which calls had begun.
func (s *store) adopt(ctx context.Context) error {
	tx, err := s.db.begin(ctx)
	if err != nil {
		return err
	}
	defer tx.close(ctx)
	c, err := s.newChange(ctx, tx, nil)
	switch {
	case err != nil:
	case c.checkOwner() != nil:
		err = c.changeOwner(ctx)
	case c.findSetback() != "":
		err = c.noticeSetback(ctx)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	return c.commit(ctx)
}

func (c *change) changeOwner(ctx context.Context) error {
	if err := c.refuseOwnerThatLives(ctx); err != nil {
		return err
	}
	c.owner = c.store.cfg.Owner
	if c.store.cfg.HasLostRegistry {
		return c.distrust(ctx, pausedByLostRegistry)
	}
	return c.distrust(ctx, pausedByNewOwner)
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
