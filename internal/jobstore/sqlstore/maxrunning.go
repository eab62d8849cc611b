package sqlstore

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// A tool with max_running is bounded. Its jobs are taken only from the tool's own party, and only while the table has fewer
// running rows of the tool. No other record of the limit exists, so no crash can leave it blocked.

const (
	// fullLook is the time between two looks at a tool that has no room. The end of a run brings the look forward, so this is for
	// a limit that has changed, and for a run that a node of an earlier version has ended.
	fullLook = time.Second
	// rankLead is how far the first rank lies in the past. Ranks are times of the column ready, and each must have come.
	rankLead = time.Minute
)

func (c *change) isBounded(pool, tool string) bool { return c.store.cfg.MaxRunning(pool, tool) > 0 }

// withinMaxRunning returns how many of n jobs a party may start. A transaction serves a party once, so the rows are up to date.
func (c *change) withinMaxRunning(ctx context.Context, t turn, n int) (int, error) {
	tool, isAside := strings.CutPrefix(t.party, asidePrefix)
	if !isAside {
		return n, nil
	}
	most := c.store.cfg.MaxRunning(t.pool, tool)
	if most <= 0 {
		return n, nil
	}
	var running int
	err := c.one(ctx, []any{&running}, "SELECT count(*) FROM snakepit.job WHERE tool = ? AND state = 'running' AND pool || '' = ?", tool, t.pool)
	return min(n, most-running), err
}

// freeRoomOf gives a bounded tool its turn, if a job that doesn't run now was running.
func (c *change) freeRoomOf(former job) {
	if former.state == jobwire.Running && c.isBounded(former.pool, former.Tool) {
		c.wake(turn{former.pool, asidePrefix + former.Tool}, c.now)
	}
}

// outOfToolsParty gives a job that leaves the queue of a bounded tool its own party back. Its next run gets a new rank from there.
func (j job) outOfToolsParty() job {
	if strings.HasPrefix(j.party, asidePrefix) && j.Rank != 0 {
		j.party, j.Party = j.Party, ""
	}
	return j
}

// rank gives the jobs of bounded tools among some of a party their places in their tools' parties. This is start-time fair
// queuing: a job comes one round after its party's last job, or after the job that is next. So parties still take turns.
func (c *change) rank(ctx context.Context, t turn, jobs []job) (err error) {
	last := map[string]int64{}
	for i := range jobs {
		j := &jobs[i]
		if !c.isBounded(j.pool, j.Tool) {
			continue
		}
		if j.Rank == 0 {
			if last[j.Tool] == 0 {
				if last[j.Tool], err = c.lastRank(ctx, t, j.Tool); err != nil {
					return err
				}
			}
			last[j.Tool]++
			j.Rank = last[j.Tool]
		}
		j.ready = j.Rank
	}
	for tool, rank := range last {
		if err := c.putOff(ctx, rankRow(t, tool), rank); err != nil {
			return err
		}
	}
	return nil
}

// lastRank returns the rank after which a party's next job of a tool comes. It deletes the ranks that have been served.
func (c *change) lastRank(ctx context.Context, t turn, tool string) (int64, error) {
	row, latest := rankRow(t, tool), c.now-rankLead.Microseconds()
	next, own := latest, int64(0)
	err := cmp.Or(
		c.eachLater(ctx, into(&own), "SELECT ready FROM snakepit.turn WHERE pool = ? AND party = ?", row.pool, row.party),
		c.one(ctx, []any{&next}, "SELECT ready FROM snakepit.job WHERE pool = ? AND party = ? AND ready > 0 ORDER BY ready LIMIT 1", t.pool, asidePrefix+tool),
	)
	if err != nil {
		return 0, err
	}
	next = min(next, latest)
	return max(next, own), c.exec(ctx, "DELETE FROM snakepit.turn WHERE pool = ? AND ready < ?", row.pool, next)
}

// forgetRanks deletes the ranks of a tool's party. It does nothing for another party.
func (c *change) forgetRanks(ctx context.Context, t turn) error {
	tool, isAside := strings.CutPrefix(t.party, asidePrefix)
	if !isAside {
		return nil
	}
	return c.exec(ctx, "DELETE FROM snakepit.turn WHERE pool = ?", rankRow(t, tool).pool)
}

// rankRow is the row of the table turn that has a party's last rank for a tool. No node has its pool. It has a hash of the
// party, which may be the name of a session that is erased meanwhile.
func rankRow(t turn, tool string) turn {
	return turn{t.pool + asidePrefix + tool, strconv.FormatUint(xxhash.Sum64String(t.party), 16)}
}
