package sqlstore

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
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
	Delay *int64   `json:"delay"`
	Call  []byte   `json:"call"`
	Needs []string `json:"needs,omitempty"`
}

func recordOf(n jobstore.New, now int64) (record, error) {
	for _, name := range append([]string{n.ID, n.Plan.Session, n.Party}, n.Plan.Needs...) {
		if !isStorable(name) {
			return record{}, errdefs.New(errdefs.InvalidArguments, "the id, the session and the caller of a job can't have a NUL: %q", names.Cut(name))
		}
	}
	if slices.Contains(n.Plan.Needs, n.ID) {
		return record{}, refusePlan("a job can't need the job that it replaces, or itself")
	}
	p, err := planOf(n, now)
	d := detail{Plan: p, Tool: n.Plan.Tool, Session: n.Plan.Session, Digest: n.Digest, Created: now, Nonce: rand.Text(), CallSize: int64(len(n.Call))}
	d.IsDeclared, d.IsDeferred, d.Yields = n.IsDeclared, n.IsDeferred, n.Yields
	d.Sender, d.CallSum = shorten(n.Plan.Nonce), checksumOf(n.Call)
	r := record{ID: n.ID, Owner: n.Owner, Pool: n.Plan.Pool, Party: n.Party, Detail: d, Replace: n.Plan.Replace, Call: n.Call}
	if len(n.Plan.Needs) > 0 {
		r.Needs = slices.Compact(slices.Sorted(slices.Values(n.Plan.Needs)))
		r.Detail.Needs = needs{Total: len(r.Needs), AnyEnd: n.Plan.AnyEnd, Digest: xxhash.Sum64String(strings.Join(r.Needs, "\x00"))}
	}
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
	for { // Old records give way to the job, as long as there are any.
		described, err := s.submit(ctx, r)
		isFull := errors.Is(err, errOwnBytes) || errors.Is(err, errAllBytes)
		if !isFull || !s.makeRoom(ctx, r.Owner, errors.Is(err, errAllBytes)) {
			return described, err
		}
	}
}

// SubmitMany implements jobstore.Jobs. It leaves a first job that can't be stored at once to Submit.
func (s *store) SubmitMany(ctx context.Context, jobs []jobstore.New) (stored int, err error) {
	st, records := stepOfFirst(jobs, s.clock.now())
	var count int
	st.apply = func(ctx context.Context, c *change) error {
		for count = 0; count < len(records) && !c.hasInbox; count++ {
			_, err := c.submit(ctx, records[count])
			var refusal *errdefs.Error
			if errors.As(err, &refusal) {
				break
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := s.write(ctx, st); err != nil {
		return 0, err
	}
	if count > 0 {
		return count, nil
	}
	if _, err := s.Submit(ctx, jobs[0]); err != nil {
		return 0, err
	}
	return 1, nil
}

// stepOfFirst returns the records of the jobs before the first with a wrong plan, and a step that reads what they need.
func stepOfFirst(jobs []jobstore.New, now int64) (st *step, records []record) {
	st = &step{}
	for _, n := range jobs {
		r, err := recordOf(n, now)
		if err != nil {
			break
		}
		records = append(records, r)
		st.ids, st.owners, st.size = append(append(st.ids, r.ID), r.Needs...), append(st.owners, r.Owner), st.size+len(r.Call)
	}
	slices.Sort(st.ids)
	st.ids, st.owners = slices.Compact(st.ids), slices.Compact(st.owners)
	return st, records
}

func (s *store) submit(ctx context.Context, r record) (jobwire.Job, error) {
	store := func(ctx context.Context, c *change) (job, error) { return c.submit(ctx, r) }
	inboxFirst := errdefs.New(errdefs.Internal, "the inbox has earlier jobs")
	stored, err := s.changeJob(ctx, r.step(), func(ctx context.Context, c *change) (job, error) {
		if c.hasInbox {
			return job{}, inboxFirst
		}
		return store(ctx, c)
	})
	if !errors.Is(err, inboxFirst) {
		return stored, err
	}
	if err := s.read(ctx, func(ctx context.Context, _ statements) error { return s.emptyInbox(ctx) }); err != nil {
		return jobwire.Job{}, err
	}
	return s.changeJob(ctx, r.step(), store)
}

func (c *change) submit(ctx context.Context, r record) (job, error) {
	found, err := c.check(r)
	switch {
	case err != nil:
		return found, err
	case found.exists():
		return c.renew(found, r), nil
	}
	return c.add(ctx, r)
}

// check returns the job that a record repeats, or refuses the record.
func (c *change) check(r record) (repeated job, err error) {
	if found, err := c.repeatedBy(r); found.exists() || err != nil {
		return found, err
	}
	if err := c.checkNeeds(r); err != nil {
		return job{}, err
	}
	more := r.job(1, c.now).usage()
	if former := c.withID(r.ID); former.owner == r.Owner && !c.store.isOnlyRecord(former, c.now) {
		more = more.minus(former.usage())
	}
	return job{}, c.checkQuota(r.Owner, more, 1)
}

// repeatedBy takes the replacement of a schedule by itself for a repeat, so that it keeps its next time and its due run.
func (c *change) repeatedBy(r record) (job, error) {
	found := c.withID(r.ID)
	if !found.exists() || c.store.isOnlyRecord(found, c.now) {
		return job{}, nil
	}
	if found.unreadable != nil && !r.Replace {
		return job{}, errDamagedRow()
	}
	has, wants := found.Plan, r.Detail.Plan
	isAlike := found.Digest == r.Detail.Digest && has.Every == wants.Every && has.Cron == wants.Cron && has.Zone == wants.Zone &&
		found.Needs.Digest == r.Detail.Needs.Digest && found.Needs.AnyEnd == r.Detail.Needs.AnyEnd
	isSentAgain := found.Sender != "" && found.Sender == r.Detail.Sender
	isSameSchedule := isAlike && has.At == wants.At && has.After == wants.After &&
		found.repeats() && found.isUnfinished() && found.Stop == nil && found.owner == r.Owner
	switch {
	case r.Replace && !isSentAgain && !isSameSchedule:
		return job{}, nil
	case isAlike:
		return found, nil
	}
	e := errdefs.New(errdefs.Conflict, "a job with this id has another tool, pool, session, repetition, other needs or other arguments")
	e.Hint = "choose another id, or set replace"
	return job{}, e
}

// renew gives a schedule the options of its replacement.
func (c *change) renew(j job, r record) job {
	if !r.Replace || !j.repeats() || !j.isUnfinished() {
		return j
	}
	j.Plan.Attempts, j.Plan.Timeout = r.Detail.Plan.Attempts, r.Detail.Plan.Timeout
	j.CallSize, j.CallSum, j.IsDeclared, j.Yields = r.Detail.CallSize, r.Detail.CallSum, r.Detail.IsDeclared, r.Detail.Yields
	if strings.HasPrefix(j.party, asidePrefix) {
		j.Party = r.Party
	} else {
		j.party = r.Party
	}
	c.afterRows("UPDATE snakepit.call SET bytes = ? WHERE seq = ?", r.Call, j.seq)
	c.put(j)
	return j
}

// add stores a job, in place of the job that has its id.
func (c *change) add(ctx context.Context, r record) (job, error) {
	if c.withID(r.ID).exists() && len(c.unwritten.later) > 0 { // A run may yet have to copy that job's call.
		if err := c.flush(ctx); err != nil {
			return job{}, err
		}
	}
	former := c.withID(r.ID)
	staysAsRecord := c.store.isOnlyRecord(former, c.now)
	if former.exists() && !former.isUnfinished() {
		needed, err := c.stillNeeded(ctx, []job{former})
		if err != nil {
			return job{}, err
		}
		staysAsRecord = staysAsRecord || needed[former.seq]
	}
	c.lastSeq++
	j := r.job(c.lastSeq, c.now)
	if j.line == "" && former.line == lineOfID(r.ID) {
		j.line = former.line
	}
	switch {
	case former.state == jobwire.Running:
		if former.line == "" && j.Session == "" {
			former.line, j.line = lineOfID(r.ID), lineOfID(r.ID)
		}
		former.id, former.FormerID = "", r.ID
		c.put(former)
	case staysAsRecord:
		former.id = withSuffix(former.id)
		c.put(former)
	case former.exists():
		c.remove(former)
	}
	if len(r.Needs) > 0 {
		j = c.bindNeeds(j, r.Needs)
	}
	c.settle(j)
	c.unwritten.calls[j.seq] = r.Call
	return c.known[j.seq], nil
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
	} else if j.repeats() {
		j.line = lineOfID(j.id)
	}
	return j
}

func (r record) step() *step {
	return &step{ids: append([]string{r.ID}, r.Needs...), owners: []string{r.Owner}, size: len(r.Call)}
}
