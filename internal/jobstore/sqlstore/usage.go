package sqlstore

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// allOwners is the row of the table usage that has the sum. No owner has a slash in its name.
	allOwners = "/"
	// quotasInAll is how many callers' quotas the store takes. An issuer of JWTs can make any number of callers.
	quotasInAll = 10
)

// These are the causes of the refusals for which records give way.
var (
	errOwnBytes = errors.New("the caller's bytes")
	errAllBytes = errors.New("all callers' bytes")
)

// usage counts an owner's unfinished jobs, and the bytes of all its jobs.
type usage struct{ jobs, bytes int64 }

func (u usage) plus(v usage) usage  { return usage{u.jobs + v.jobs, u.bytes + v.bytes} }
func (u usage) minus(v usage) usage { return usage{u.jobs - v.jobs, u.bytes - v.bytes} }

// readUsage has the usage of some owners by the next send. It reads each only once.
func (c *change) readUsage(ctx context.Context, owners []string) error {
	var unread []string
	for _, owner := range owners {
		if _, isRead := c.usage[owner]; !isRead {
			c.usage[owner], unread = usage{}, append(unread, owner)
		}
	}
	scan := func(rows Row) error {
		var owner string
		var u usage
		err := rows.Scan(&owner, &u.jobs, &u.bytes)
		c.usage[owner] = u
		return err
	}
	return c.eachLaterIn(ctx, scan, "SELECT owner, jobs, bytes FROM snakepit.usage WHERE owner IN (%s)", listOf(unread))
}

func (c *change) count(owner string, more usage) {
	if more == (usage{}) {
		return
	}
	for _, name := range []string{owner, allOwners} {
		c.usage[name] = c.usage[name].plus(more)
		c.unwritten.owners[name] = true
	}
}

// checkQuota refuses what would take an owner, or all owners, beyond some quotas.
func (c *change) checkQuota(owner string, more usage, quotas int64) error {
	if err := c.checkUsage("the caller's jobs", errOwnBytes, c.usage[owner], more, quotas); err != nil {
		return err
	}
	return c.checkUsage("the jobs of all callers", errAllBytes, c.usage[allOwners], more, quotas*quotasInAll)
}

func (c *change) checkUsage(whose string, tooManyBytes error, has, more usage, quotas int64) error {
	cfg := c.store.cfg
	switch {
	case more.jobs > 0 && has.jobs+more.jobs > quotas*cfg.MaxJobs:
		e := errdefs.New(errdefs.RateLimited, "%d of %s are unfinished, which is the most; this one wasn't stored", has.jobs, whose)
		e.Hint = "wait for jobs or cancel some; the knob max_jobs sets the limit"
		return e
	case more.bytes > 0 && has.bytes+more.bytes > quotas*cfg.MaxBytes:
		e := errdefs.New(errdefs.RateLimited, "%s take %d bytes, and %d more are too many; this one wasn't stored", whose, has.bytes, more.bytes)
		e.Hint = "a job counts until job_ttl after its end; the knob max_job_bytes sets the limit"
		return e.Because(tooManyBytes)
	}
	return nil
}

func (c *change) writeUsage(ctx context.Context) error {
	var rows [][]any
	var gone []string
	for owner := range c.unwritten.owners {
		if u := c.usage[owner]; u.bytes > 0 {
			rows = append(rows, []any{owner, u.jobs, u.bytes})
		} else {
			gone = append(gone, owner)
		}
	}
	if err := c.execRows(ctx, "DELETE FROM snakepit.usage WHERE owner IN (%s)", listOf(gone)); err != nil {
		return err
	}
	return c.execRows(ctx, "INSERT INTO snakepit.usage VALUES %s ON CONFLICT (owner) DO UPDATE SET jobs = excluded.jobs, bytes = excluded.bytes", rows)
}
