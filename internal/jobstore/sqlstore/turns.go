package sqlstore

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// turn is a party's place in a pool's queue. Its row has the time at which the party is next looked at: no later than its
// first job is ready, and no earlier than it was last served. So parties take turns, however many jobs each has.
type turn struct{ pool, party string }

// wakes has the times at which some parties should be looked at, at the latest.
type wakes map[turn]int64

func (w wakes) add(t turn, ready int64) {
	if former, isSet := w[t]; !isSet || ready < former {
		w[t] = ready
	}
}

// wake has a party looked at when one of its jobs is ready. A job that has been due for long doesn't put its party first.
func (c *change) wake(t turn, ready int64) { c.unwritten.turns.add(t, max(ready, c.now)) }

// leaveQueue has the party of a job for later looked at now, so that a party without jobs leaves no row.
func (c *change) leaveQueue(j job) {
	if j.state == jobwire.Queued && j.at > c.now {
		c.wake(turn{j.pool, j.party}, c.now)
	}
}

// writeTurns runs last, so a party whose jobs are taken at once gets no row. PostgreSQL keeps a deleted row for as long as an
// older snapshot is open, and each insert of its key reads them all.
func (c *change) writeTurns(ctx context.Context) error {
	var rows [][]any
	for t, ready := range c.woken {
		rows = append(rows, []any{t.pool, t.party, ready})
	}
	return c.execRows(ctx, "INSERT INTO snakepit.turn AS t VALUES %s ON CONFLICT (pool, party) DO UPDATE SET ready = excluded.ready WHERE excluded.ready < t.ready", rows)
}

// advanceLines makes one job of each changed line ready: the one that is due first, unless a job of the line runs.
func (c *change) advanceLines(ctx context.Context) error {
	const first = `(SELECT seq FROM snakepit.job WHERE line = ? AND line <> '' AND state = 'queued' ORDER BY at, seq LIMIT 1)`
	const running = `(SELECT 1 FROM snakepit.job WHERE line = ? AND line <> '' AND state = 'running')`
	wake := func(rows Row) error {
		var t turn
		var ready int64
		err := rows.Scan(&t.pool, &t.party, &ready)
		c.wake(t, ready)
		return err
	}
	for line := range c.unwritten.lines {
		if err := c.exec(ctx, "UPDATE snakepit.job SET ready = 0 WHERE line = ? AND line <> '' AND ready > 0 AND (seq <> "+first+" OR EXISTS "+running+")", line, line, line); err != nil {
			return err
		}
		err := c.eachLater(ctx, wake, "UPDATE snakepit.job SET ready = CASE ready WHEN 0 THEN at ELSE ready END WHERE seq = "+first+
			" AND NOT EXISTS "+running+" RETURNING pool, party, ready", line, line)
		if err != nil {
			return err
		}
	}
	if len(c.unwritten.lines) == 0 {
		return nil
	}
	return c.send(ctx)
}

// takeReady takes as many ready jobs as this node has room for.
func (c *change) takeReady(ctx context.Context, limits map[string]int) error {
	if c.paused != "" {
		return nil
	}
	for pool, limit := range limits {
		jobs, err := c.takeTurns(ctx, pool, limit-c.store.held.count(pool))
		if err != nil {
			return err
		}
		for _, j := range jobs {
			c.remember(j)
			if err := c.take(ctx, j); err != nil {
				return err
			}
		}
	}
	return c.flush(ctx)
}

// takeTurns shares a pool's room among the parties that have waited longest.
func (c *change) takeTurns(ctx context.Context, pool string, room int) (taken []job, err error) {
	const spareParties = 64 // A party's jobs may have been cancelled.
	if room <= 0 {
		return nil, nil
	}
	parties, err := c.dueParties(ctx, pool, room+spareParties)
	if err != nil {
		return nil, err
	}
	for i, party := range parties {
		left := room - len(taken)
		if left == 0 {
			break
		}
		jobs, err := c.takeTurn(ctx, turn{pool, party}, max(left/(len(parties)-i), 1))
		if err != nil {
			return nil, err
		}
		taken = append(taken, jobs...)
	}
	return taken, nil
}

// dueParties returns the first of the parties whose turn has come. Those that this transaction has woken come last.
func (c *change) dueParties(ctx context.Context, pool string, most int) (parties []string, err error) {
	scan := func(rows Row) error {
		parties = append(parties, "")
		return rows.Scan(&parties[len(parties)-1])
	}
	if err := c.each(ctx, scan, "SELECT party FROM snakepit.turn WHERE pool = ? AND ready <= ? ORDER BY ready LIMIT ?", pool, c.now, most); err != nil {
		return nil, err
	}
	for t, ready := range c.woken {
		if t.pool == pool && ready <= c.now && len(parties) < most && !slices.Contains(parties, t.party) {
			parties = append(parties, t.party)
		}
	}
	return parties, nil
}

// takeTurn returns at most n of a party's ready jobs, and puts the party behind the others.
func (c *change) takeTurn(ctx context.Context, t turn, n int) ([]job, error) {
	if isDone, err := c.tendAside(ctx, t); isDone {
		return nil, err
	}
	n, err := c.withinMaxRunning(ctx, t, n)
	if err != nil {
		return nil, err
	}
	if n <= 0 {
		return nil, c.putOff(ctx, t, c.now+fullLook.Microseconds())
	}
	jobs, err := c.firstWithCalls(ctx, t, n+1)
	if err != nil {
		return nil, err
	}
	if later := slices.IndexFunc(jobs, func(j job) bool { return j.ready > c.now }); later >= 0 {
		n = min(n, later)
	}
	if first := jobs[:min(n, len(jobs))]; slices.ContainsFunc(first, c.mustStandAside) {
		return c.takeBesideAside(ctx, t, first)
	}
	if n >= len(jobs) {
		return jobs, c.endTurns(ctx, t)
	}
	return jobs[:n], c.putOff(ctx, t, max(jobs[n].ready, c.now+1))
}

// firstWithCalls returns a party's first jobs, each with its call if that is small.
func (c *change) firstWithCalls(ctx context.Context, t turn, most int) (jobs []job, err error) {
	const query = "SELECT " + jobColumns + `, (SELECT bytes FROM snakepit.call c WHERE c.seq = j.seq AND length(bytes) < 4096)
		FROM snakepit.job j WHERE pool = ? AND party = ? AND ready > 0 ORDER BY ready, seq LIMIT ?`
	scan := func(rows Row) error {
		var call []byte
		j, err := scanJob(rows, &call)
		j.call = call
		jobs = append(jobs, j)
		return err
	}
	err = c.each(ctx, scan, query, t.pool, t.party, most)
	return jobs, err
}

// takeBesideAside returns those of a party's first jobs that needn't stand aside. Otherwise a steady flow of jobs that must
// would hold them up.
func (c *change) takeBesideAside(ctx context.Context, t turn, first []job) ([]job, error) {
	first = slices.DeleteFunc(first, c.mustStandAside)
	if err := c.setAside(ctx, t); err != nil {
		return nil, err
	}
	hasMoved := func(j job) bool { return c.known[j.seq].exists() && c.known[j.seq].party != t.party } // Its tool was refused meanwhile.
	return slices.DeleteFunc(first, hasMoved), nil
}

// endTurns forgets a party that has no further job.
func (c *change) endTurns(ctx context.Context, t turn) error {
	delete(c.woken, t)
	return cmp.Or(c.exec(ctx, "DELETE FROM snakepit.turn WHERE pool = ? AND party = ?", t.pool, t.party), c.forgetRanks(ctx, t))
}

func (c *change) putOff(ctx context.Context, t turn, ready int64) error {
	delete(c.woken, t)
	return c.exec(ctx, "INSERT INTO snakepit.turn VALUES (?, ?, ?) ON CONFLICT (pool, party) DO UPDATE SET ready = excluded.ready", t.pool, t.party, ready)
}

// take gives a job a new run on this node, which starts after the commit.
func (c *change) take(ctx context.Context, j job) error {
	if j.unreadable != nil {
		j.state = stateUnreadable
		err := cmp.Or(c.readUsage(ctx, []string{j.owner, allOwners}), c.send(ctx))
		c.put(j)
		return err
	}
	if j.CallSum == 0 { // An earlier version has stored the job, which may repeat for years.
		j.CallSum = checksumOf(j.call)
	}
	j.state, j.taken, j.Holder = jobwire.Running, max(c.now, j.taken+1), c.store.node
	c.put(j)
	c.store.held.add(j.run(), j.pool)
	c.effects.taken, c.effects.changed = append(c.effects.taken, j), append(c.effects.changed, j.id)
	return nil
}
