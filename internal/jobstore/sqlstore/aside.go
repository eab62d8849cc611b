package sqlstore

import (
	"context"
	"strings"
)

// asidePrefix and a tool's name make the party of that tool's jobs which had their turn while the tool was refused. They
// wait there as one, so that their number costs the other jobs of their callers nothing.
const asidePrefix = "\x01"

// refusalOfParty says why a party of jobs that stand aside goes on waiting; nil: it takes its turn.
func (c *change) refusalOfParty(t turn) error {
	tool, isAside := strings.CutPrefix(t.party, asidePrefix)
	if !isAside {
		return nil
	}
	return c.store.cfg.Refusal(t.pool, tool)
}

func (c *change) mustStandAside(j job) bool {
	return j.unreadable == nil && j.party != asidePrefix+j.Tool && c.store.cfg.Refusal(j.pool, j.Tool) != nil
}

// setAside takes the jobs of refused tools from among a party's first ones. The party keeps its turn.
func (c *change) setAside(ctx context.Context, t turn) error {
	jobs, err := c.jobs(ctx, "pool = ? AND party = ? AND ready > 0 AND ready <= ? ORDER BY ready, seq LIMIT ?", t.pool, t.party, c.now, maxSteps)
	for _, j := range jobs {
		if c.mustStandAside(j) {
			c.remember(j)
			j.party, j.Error = asidePrefix+j.Tool, failureOf(c.store.cfg.Refusal(j.pool, j.Tool))
			c.put(j)
		}
	}
	return err
}
