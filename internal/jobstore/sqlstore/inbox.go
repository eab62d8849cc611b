package sqlstore

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// InsertPrepared stores a jobwire.Prepared in a program's own transaction: %[1]s is its Schema, $1 its Key, $2 its Record, and $3 its
// Store. It inserts no row into another cluster's database. The table inbox has no unique id, so a long transaction blocks no host.
const InsertPrepared = "INSERT INTO %[1]s.inbox (id, record) SELECT $1, $2 FROM %[1]s.store WHERE owner = $3"

// Prepare implements jobstore.Jobs.
func (s *store) Prepare(n jobstore.New) (jobwire.Prepared, error) {
	if !s.db.IsShared {
		e := errdefs.New(errdefs.InvalidConfig, "this host keeps its jobs in SQLite, so no transaction of PostgreSQL can submit one")
		e.Path, e.Hint = "job_database", "set the knob job_database to the program's database"
		return jobwire.Prepared{}, e
	}
	now := s.clock.now()
	r, err := recordOf(n, now)
	if err != nil {
		return jobwire.Prepared{}, err
	}
	return jobwire.Prepared{Job: r.job(0, now).describe(), Schema: s.db.schema, Store: s.cfg.Owner, Key: r.ID, Record: seal(r, nil)}, nil
}

// emptyInbox moves the jobs that programs have committed so far to the table job.
func (s *store) emptyInbox(ctx context.Context) error {
	var last int64
	if err := s.db.reads().one(ctx, []any{&last}, "SELECT coalesce(max(seq), 0) FROM snakepit.inbox WHERE NOT unreadable"); err != nil || last == 0 {
		return err
	}
	for {
		st, err := s.readInbox(ctx, last)
		if err != nil || st == nil {
			return err
		}
		if err := s.write(ctx, st); err != nil {
			return err
		}
	}
}

// readInbox returns a step for the oldest rows up to the last; nil: there are none.
func (s *store) readInbox(ctx context.Context, last int64) (*step, error) {
	st := &step{}
	var seqs, unreadable []int64
	records := map[int64]record{}
	scan := func(rows Row) error {
		var seq int64
		var encoded []byte
		var r record
		if err := rows.Scan(&seq, &encoded); err != nil {
			return err
		}
		if unseal(encoded, nil, &r) && r.Call != nil {
			seqs, records[seq] = append(seqs, seq), r
			st.ids, st.owners, st.size = append(append(st.ids, r.ID), r.Needs...), append(st.owners, r.Owner), st.size+len(r.Call)
		} else {
			unreadable = append(unreadable, seq)
		}
		return nil
	}
	const query = `SELECT seq, record FROM (SELECT seq, record, sum(length(record)) OVER (ORDER BY seq) - length(record) AS before
		FROM snakepit.inbox WHERE seq <= ? AND NOT unreadable ORDER BY seq LIMIT 64) oldest WHERE before < ? ORDER BY seq`
	if err := s.db.reads().each(ctx, scan, query, last, maxStepBytes); err != nil || len(seqs)+len(unreadable) == 0 {
		return nil, err
	}
	st.apply = func(ctx context.Context, c *change) error {
		if err := c.execRows(ctx, "UPDATE snakepit.inbox SET unreadable = true WHERE seq IN (%s)", listOf(unreadable)); err != nil {
			return err
		}
		var taken []int64
		take := func(row Row) error {
			taken = append(taken, 0)
			return row.Scan(&taken[len(taken)-1])
		}
		const query = "WITH taken AS (DELETE FROM snakepit.inbox WHERE seq IN (%s) RETURNING seq) SELECT seq FROM taken ORDER BY seq"
		err := cmp.Or(c.eachLaterIn(ctx, take, query, listOf(seqs)), c.send(ctx))
		for _, seq := range taken {
			if err == nil {
				err = c.addCommitted(ctx, records[seq])
			}
		}
		return err
	}
	return st, nil
}

// addCommitted can't refuse a job. If another job has its id, it fails under a longer id, and can be retried. It
// fails for good if a job that it needs is missing. It replaces only a job of its own owner.
func (c *change) addCommitted(ctx context.Context, r record) error {
	if former := c.withID(r.ID); former.exists() && former.owner != r.Owner {
		r.Replace = false
	}
	found, refusal := c.repeatedBy(r)
	if found.exists() {
		c.renew(found, r)
		return nil
	}
	if refusal != nil {
		r.ID = withSuffix(r.ID)
	}
	if missing := c.checkNeeds(r); missing != nil {
		r.Needs, r.Detail.Needs.Total, r.Detail.Needs.Lost, refusal = nil, 0, 1, missing
	}
	j, err := c.add(ctx, r)
	if err == nil && refusal != nil {
		c.end(j, jobwire.Failed, nil, refusal)
	}
	return err
}
