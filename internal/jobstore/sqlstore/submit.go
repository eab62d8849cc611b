package sqlstore

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// record is a checked job that isn't stored yet. It's also a row of the table inbox.
type record struct {
	ID      string `json:"id"`
	Owner   string `json:"owner"`
	Pool    string `json:"pool"`
	Party   string `json:"party"`
	Detail  detail `json:"detail"`
	Replace bool   `json:"replace"`
	// Delay counts from the transaction, by the clock that starts the job; nil: the plan has a time.
	Delay *int64 `json:"delay"`
	Call  []byte `json:"call"`
}

func recordOf(n jobstore.New, now int64) (record, error) {
	for _, name := range []string{n.ID, n.Plan.Session, n.Party} {
		if !isStorable(name) {
			return record{}, errdefs.New(errdefs.InvalidArguments, "the id, the session and the caller of a job can't have a NUL: %q", names.Cut(name))
		}
	}
	p, err := planOf(n, now)
	d := detail{Plan: p, Tool: n.Plan.Tool, Session: n.Plan.Session, Digest: n.Digest, Created: now, Nonce: rand.Text(), CallSize: int64(len(n.Call))}
	d.IsDeclared, d.IsDeferred, d.Yields = n.IsDeclared, n.IsDeferred, n.Yields
	d.Sender = shorten(n.Plan.Nonce)
	r := record{ID: n.ID, Owner: n.Owner, Pool: n.Plan.Pool, Party: n.Party, Detail: d, Replace: n.Plan.Replace, Call: n.Call}
	if n.Plan.At == 0 && p.Cron == "" {
		r.Delay = new(max(n.Plan.After, 0))
	}
	return r, err
}

// Check is jobstore.Driver.Check.
func Check(n jobstore.New) error {
	_, err := recordOf(n, time.Now().UnixMicro())
	return err
}

// Submit implements jobstore.Jobs. The job comes after those that programs have committed before.
func (s *store) Submit(ctx context.Context, n jobstore.New) (jobwire.Job, error) {
	r, err := recordOf(n, s.clock.now())
	if err != nil {
		return jobwire.Job{}, err
	}
	store := func(c *change) (job, error) {
		if found, err := c.check(r); found.exists() || err != nil {
			return found, err
		}
		return c.add(r), nil
	}
	inboxFirst := errdefs.New(errdefs.Internal, "the inbox has earlier jobs")
	stored, err := s.changeJob(ctx, r.step(), func(c *change) (job, error) {
		if c.hasInbox {
			return job{}, inboxFirst
		}
		return store(c)
	})
	if !errors.Is(err, inboxFirst) {
		return stored, err
	}
	if err := s.read(ctx, func(ctx context.Context, _ statements) error { return s.emptyInbox(ctx) }); err != nil {
		return jobwire.Job{}, err
	}
	return s.changeJob(ctx, r.step(), store)
}

// check returns the job that a record repeats, or refuses the record.
func (c *change) check(r record) (repeated job, err error) {
	if found, err := c.repeatedBy(r); found.exists() || err != nil {
		return found, err
	}
	more := r.job(1, c.now).usage()
	if former := c.withID(r.ID); former.owner == r.Owner {
		more = more.minus(former.usage())
	}
	return job{}, c.checkQuota(r.Owner, more, 1)
}

func (c *change) repeatedBy(r record) (job, error) {
	found := c.withID(r.ID)
	isSentAgain := found.Sender != "" && found.Sender == r.Detail.Sender
	if !found.exists() || (r.Replace && !isSentAgain) {
		return job{}, nil
	}
	has, wants := found.Plan, r.Detail.Plan
	if found.Digest == r.Detail.Digest && has.Every == wants.Every && has.Cron == wants.Cron && has.Zone == wants.Zone {
		return found, nil
	}
	e := errdefs.New(errdefs.Conflict, "a job with this id has another tool, pool, session, repetition or other arguments")
	e.Hint = "choose another id, or set replace"
	return job{}, e
}

// add stores a job, in place of the job that has its id.
func (c *change) add(r record) job {
	c.lastSeq++
	j := r.job(c.lastSeq, c.now)
	former := c.withID(r.ID)
	if j.line == "" && former.line == lineOfID(r.ID) {
		j.line = former.line
	}
	switch {
	case former.state == jobwire.Running:
		if former.line == "" && j.line == "" {
			former.line, j.line = lineOfID(r.ID), lineOfID(r.ID)
		}
		former.id, former.FormerID = "", r.ID
		c.put(former)
	case former.exists():
		c.remove(former)
	}
	c.put(j)
	c.unwritten.calls[j.seq] = r.Call
	return j
}

func (r record) job(seq, now int64) job {
	j := job{detail: r.Detail, seq: seq, id: r.ID, owner: r.Owner, pool: r.Pool, party: r.Party, state: jobwire.Queued}
	if r.Delay != nil {
		j.Plan.First = now + *r.Delay
	}
	j.at = max(j.Plan.First, now)
	j.ready = j.at
	if j.Session != "" {
		j.line = lineOfSession(j.Session)
	}
	return j
}

func (r record) step() *step {
	return &step{ids: []string{r.ID}, owners: []string{r.Owner}, size: len(r.Call)}
}
