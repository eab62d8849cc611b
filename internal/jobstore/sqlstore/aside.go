package sqlstore

import (
	"context"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// asidePrefix and a tool's name make the party of that tool's jobs which had their turn while the tool was refused. They
// wait there as one, so that their number costs the other jobs of their callers nothing. They go back once the tool works.
// The due jobs of a tool with max_running always wait in that party; see maxrunning.go.
const asidePrefix = "\x01"

// tendAside has the turn of a party that stands aside, and reports false if that party's first jobs are to try their tool.
func (c *change) tendAside(ctx context.Context, t turn) (isDone bool, err error) {
	tool, isAside := strings.CutPrefix(t.party, asidePrefix)
	if !isAside {
		return false, nil
	}
	if why := c.store.cfg.Refusal(t.pool, tool); why != nil {
		return true, c.putOff(ctx, t, c.now+errdefs.Of(why).RetryAfter.Microseconds()+1)
	}
	if c.store.cfg.IsSuspect(t.pool, tool) || c.isBounded(t.pool, tool) {
		return false, nil
	}
	jobs, err := c.firstReady(ctx, t)
	for _, j := range jobs {
		c.remember(j)
		j.party, j.Party, j.Error = j.Party, "", nil
		c.put(j)
	}
	if len(jobs) > 0 && err == nil {
		err = c.forgetRanks(ctx, t)
	}
	return len(jobs) > 0 || err != nil, err
}

func (c *change) firstReady(ctx context.Context, t turn) ([]job, error) {
	return c.jobs(ctx, "pool = ? AND party = ? AND ready > 0 AND ready <= ? ORDER BY ready, seq LIMIT ?", t.pool, t.party, c.now, maxSteps)
}

func (c *change) mustStandAside(j job) bool {
	if j.unreadable != nil || j.party == asidePrefix+j.Tool {
		return false
	}
	return c.isBounded(j.pool, j.Tool) || c.store.cfg.Refusal(j.pool, j.Tool) != nil
}

// setAside takes the jobs of refused and of bounded tools from among a party's first ones. The party keeps its turn.
func (c *change) setAside(ctx context.Context, t turn) error {
	jobs, err := c.firstReady(ctx, t)
	if err != nil {
		return err
	}
	jobs = slices.DeleteFunc(jobs, func(j job) bool { return !c.mustStandAside(j) })
	if err := c.rank(ctx, t, jobs); err != nil {
		return err
	}
	for _, j := range jobs {
		c.remember(j)
		j.party, j.Party = asidePrefix+j.Tool, j.party
		if why := c.store.cfg.Refusal(j.pool, j.Tool); why != nil {
			j.Error = failureOf(why)
		}
		c.put(j)
	}
	return c.flush(ctx)
}
