package sqlstore

import (
	"cmp"
	"context"
	"encoding/json"
	"strconv"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// serverTime is the time by which all nodes order their jobs.
	serverTime = "(extract(epoch FROM clock_timestamp()) * 1000000)::bigint"
	// lockLoss is how long a node that is cut off keeps the writers' lock.
	lockLoss = 5 * time.Second
)

// beginShared takes the writers' lock. PostgreSQL counts the upload of a statement as idle time. The tables change their sizes
// faster than the planner learns of it, and the cost that it gives to a scan then would have each statement compiled.
const beginShared = `SELECT ` + serverTime + ` FROM (SELECT
	set_config('idle_in_transaction_session_timeout', ?, true), set_config('statement_timeout', '60s', true),
	set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true), set_config('jit', 'off', true),
	CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END,
	pg_advisory_xact_lock(` + writerLock + `) OFFSET 0) locked`

// change is one transaction. Its steps change jobs in memory, and flush writes each kind of row in one statement.
type change struct {
	statements

	store    *store
	tx       transaction
	now      int64
	owner    string
	paused   string
	lastSeq  int64
	hasNeeds bool             // some job needs another
	hasInbox bool             // programs have committed jobs that aren't in the table job yet
	setBack  int64            // when a node last noticed that the database had lost commits
	commits  map[string]int64 // by node, before this transaction
	tallied  int64            // SQLite's count of commits, before this transaction

	known map[int64]job // the jobs that were read or changed; one that doesn't exist is deleted
	seqOf map[string]int64
	usage map[string]usage // by owner, with the steps so far
	woken wakes            // of the rows that are written; the commit writes those that takeReady hasn't served

	unwritten unwritten
	effects   effects
}

// unwritten is what the next flush writes.
type unwritten struct {
	jobs     map[int64]bool
	calls    map[int64][]byte
	outcomes map[int64][]byte
	attempts [][]any
	needs    [][]any
	history  []int64     // the deleted jobs that have rows in attempt or need
	later    []Statement // run after all rows are written
	moves    []move
	owners   map[string]bool
	lines    map[string]bool
	turns    wakes
}

// effects is what this node does once the transaction is committed.
type effects struct {
	taken   []job
	changed []string // the ids that have a new run or a new outcome
	stopped []runID  // the runs that were cancelled
	ended   []jobwire.State
	failed  []failure

	setback string // why the jobs were paused; empty: the database has lost nothing
}

// failure has the arguments of jobstore.Config.Failed.
type failure struct {
	job     jobwire.Job
	err     error
	isFinal bool
}

func newUnwritten() unwritten {
	return unwritten{
		jobs: map[int64]bool{}, calls: map[int64][]byte{}, outcomes: map[int64][]byte{},
		owners: map[string]bool{}, lines: map[string]bool{}, turns: wakes{},
	}
}

// newChange takes the writers' lock, and reads what some steps need. It returns a change also with an error.
func (s *store) newChange(ctx context.Context, tx transaction, steps []*step) (*change, error) {
	c := &change{
		statements: s.db.in(tx), store: s, tx: tx, now: s.clock.now(),
		known: map[int64]job{}, seqOf: map[string]int64{}, usage: map[string]usage{}, woken: wakes{}, unwritten: newUnwritten(),
	}
	if err := c.readHead(ctx, uploadTime(steps)); err != nil {
		return c, err
	}
	return c, c.read(ctx, steps)
}

// readHead has its answer by the next send. upload is the time that the largest statements may take on their way.
func (c *change) readHead(ctx context.Context, upload time.Duration) error {
	const head = "SELECT owner, paused, (SELECT coalesce(max(seq), 0) FROM snakepit.job), EXISTS (SELECT 1 FROM snakepit.need)"
	if !c.isShared {
		const query = head + ", (SELECT coalesce(max(count), 0) FROM snakepit.commits) FROM snakepit.store"
		return c.eachLater(ctx, into(&c.owner, &c.paused, &c.lastSeq, &c.hasNeeds, &c.tallied), query)
	}
	if err := c.eachLater(ctx, into(&c.now), beginShared, strconv.FormatInt((lockLoss+upload).Milliseconds(), 10)); err != nil {
		return err
	}
	scan := func(row Row) error {
		c.store.clock.set(c.now)
		var commits []byte
		if err := row.Scan(&c.owner, &c.paused, &c.lastSeq, &c.hasNeeds, &c.hasInbox, &c.setBack, &commits); err != nil {
			return err
		}
		return json.Unmarshal(commits, &c.commits)
	}
	const query = countCommit + head + ", EXISTS (SELECT FROM snakepit.inbox WHERE NOT unreadable), set_back, " + selectCommits + " FROM snakepit.store"
	return c.eachLater(ctx, scan, query, c.store.cfg.Node)
}

func (c *change) checkOwner() error { return c.store.checkOwner(c.owner) }

func (s *store) checkOwner(owner string) error {
	if owner == s.cfg.Owner {
		return nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "the jobs in this database belong to another host or cluster, %s", owner).Because(jobstore.ErrTaken)
	e.Path, e.Hint = "job_database", "give each cluster a database of its own in the knob job_database, and restart this host"
	return e
}

// read gets the jobs that some steps name, and the usage of all their owners.
func (c *change) read(ctx context.Context, steps []*step) error {
	var ids, seqs [][]any
	var owners []string
	for _, s := range steps {
		ids, seqs, owners = append(ids, listOf(s.ids)...), append(seqs, listOf(s.seqs)...), append(append(owners, allOwners), s.owners...)
	}
	var found []job
	for column, values := range map[string][][]any{"id": ids, "seq": seqs} {
		if err := c.eachLaterIn(ctx, appendingTo(&found), "SELECT "+jobColumns+" FROM snakepit.job WHERE "+column+" IN (%s)", values); err != nil {
			return err
		}
	}
	if err := cmp.Or(c.readUsage(ctx, owners), c.send(ctx)); err != nil {
		return err
	}
	for _, j := range found {
		c.remember(j)
		owners = append(owners, j.owner)
	}
	return cmp.Or(c.readUsage(ctx, owners), c.send(ctx))
}

func (c *change) remember(j job) {
	c.known[j.seq] = j
	if j.id != "" {
		c.seqOf[j.id] = j.seq
	}
}

// withID returns a job that doesn't exist if no job has the id.
func (c *change) withID(id string) job { return c.known[c.seqOf[id]] }

// put stores a new or changed job, and keeps its line, its party's turn and its owner's usage in step.
func (c *change) put(j job) {
	former := c.forget(j.seq)
	if j.state != jobwire.Queued {
		j = j.outOfToolsParty()
		j.ready = 0
	}
	if j.state != jobwire.Running {
		c.freeRoomOf(former)
	}
	j.WasLost = (j.WasLost || j.Lost != 0) && j.Serial == former.Serial
	if j.state != jobwire.Running {
		j.taken, j.Holder, j.Progress, j.Stop, j.Lost = 0, "", nil, nil, 0
	}
	c.remember(j)
	c.noteMove(former, j)
	c.count(j.owner, j.usage().minus(former.usage()))
	if !j.isUnfinished() {
		c.leaveQueue(former)
	}
	switch {
	case j.line != "" && j.state != jobwire.Running:
		c.unwritten.lines[j.line] = true
	case j.line == "" && j.ready > 0:
		c.wake(turn{j.pool, j.party}, j.ready)
	}
}

func (c *change) remove(j job) {
	former := c.forget(j.seq)
	c.noteMove(former, job{})
	c.freeRoomOf(former)
	if j.HistorySize > 0 || j.Needs.Total > 0 {
		c.unwritten.history = append(c.unwritten.history, j.seq)
	}
	c.count(j.owner, usage{}.minus(j.usage()))
	c.leaveQueue(j)
	delete(c.unwritten.calls, j.seq)
	delete(c.unwritten.outcomes, j.seq)
	if j.line != "" && j.isUnfinished() {
		c.unwritten.lines[j.line] = true
	}
}

// forget returns a job as it was, and marks its row for the next flush.
func (c *change) forget(seq int64) job {
	former := c.known[seq]
	delete(c.known, seq)
	delete(c.seqOf, former.id)
	c.unwritten.jobs[seq] = true
	return former
}
