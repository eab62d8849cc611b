package sqlstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// needOverhead is about what a row of the table need takes, with its indexes.
	needOverhead = 64
	// neededAtOnce and neededBytes bound a page of outcomes. Its first one may be larger.
	neededAtOnce, neededBytes = 1000, 8 << 20
)

// needs counts the jobs that a job needs. Each transaction that changes one of them keeps the counts right.
type needs struct {
	Total     int    `json:"total"`
	Open      int    `json:"open,omitempty"`   // unfinished
	Failed    int    `json:"failed,omitempty"` // or cancelled
	Lost      int    `json:"lost,omitempty"`   // replaced or expired without being done
	BlockedBy string `json:"blocked_by,omitempty"`
	AnyEnd    bool   `json:"any_end,omitempty"`
	Digest    uint64 `json:"digest"` // of their ids
}

// standing is what a job means to those that need it.
type standing uint8

const (
	isGone standing = iota
	isOpen
	isDone
	hasFailed
)

func (j job) standing() standing {
	switch {
	case !j.exists() || j.id == "":
		return isGone
	case j.state == jobwire.Done:
		return isDone
	case j.state == jobwire.Failed || j.state == jobwire.Cancelled:
		return hasFailed
	}
	return isOpen
}

// move is a change of a job's standing.
type move struct {
	seq      int64
	from, to standing
	lastSeq  int64 // Jobs that were added later have counted it already.
}

func (n *needs) count(s standing, by int) {
	switch s {
	case isOpen:
		n.Open += by
	case hasFailed:
		n.Failed += by
	case isGone, isDone:
	}
}

func (n *needs) apply(m move) {
	n.count(m.from, -1)
	n.count(m.to, 1)
	if m.to == isGone && m.from != isDone {
		n.Lost++
	}
}

func (c *change) noteMove(former, j job) {
	if c.hasNeeds && former.exists() && (former.standing() != j.standing() || (former.id != j.id && j.standing() == hasFailed)) {
		c.unwritten.moves = append(c.unwritten.moves, move{former.seq, former.standing(), j.standing(), c.lastSeq})
	}
}

// checkNeeds refuses a record that names a job which it can't need. A program's transaction may store those jobs itself.
func (c *change) checkNeeds(r record) error {
	for _, id := range r.Needs {
		switch j := c.withID(id); {
		case !j.exists() || j.owner != r.Owner || j.unreadable != nil:
			e := errdefs.New(errdefs.CallNotFound, "the job needs %q, and its caller has no such job; it wasn't stored", names.Cut(id))
			e.Hint = "submit the needed jobs first, and name them by the ids that their submissions return; a tool with a session can name only that session's ids"
			return e
		case j.Needers >= jobwire.MaxNeeds: // Its end changes them all in one transaction.
			return refusePlan("%d jobs need %q already, which is the most; let one job need it, and submit the others", j.Needers, names.Cut(id))
		case j.repeats():
			return refusePlan("the job needs %q, which repeats and so is never done", names.Cut(id))
		}
	}
	return nil
}

// bindNeeds ties a new job to the jobs that have some ids now.
func (c *change) bindNeeds(j job, ids []string) job {
	for _, id := range ids {
		needed := c.withID(id)
		c.unwritten.needs = append(c.unwritten.needs, []any{j.seq, needed.seq})
		j.Needs.count(needed.standing(), 1)
		needed.Needers++
		c.put(needed)
		if needed.standing() == hasFailed {
			j.Needs.BlockedBy = id
		}
	}
	c.hasNeeds, j.state, j.Needs.Total = true, stateWaiting, len(ids)
	return j
}

// settle stores a job in the state that its needs give it.
func (c *change) settle(j job) {
	switch n := j.Needs; {
	case !j.awaitsNeeds() && (j.state != jobwire.Queued || n.Open == 0): // With AnyEnd, a retried job is open again.
		c.put(j)
	case n.Lost > 0:
		c.end(j, jobwire.Failed, nil, errLostNeeds())
	case n.Failed > 0 && !n.AnyEnd:
		if j.state != stateBlocked {
			j.state, j.at = stateBlocked, max(j.at, c.now)
		}
		j.Error = &jobwire.Failure{Reason: string(errdefs.Conflict), Message: "a job that it needs has failed or was cancelled; retry that one"}
		c.put(j)
	case n.Open > 0:
		j.state, j.Error = stateWaiting, nil
		c.put(j)
	default:
		j.Error = nil
		c.queue(j, max(j.at, c.now))
	}
}

func errLostNeeds() *errdefs.Error {
	e := errdefs.New(errdefs.Conflict, "the job can't run: a job that it needs was replaced or has expired, without being done")
	e.Hint = "submit it anew, with the jobs that it needs now"
	return e
}

// passOn tells the jobs that need others of their moves. All rows are written.
func (c *change) passOn(ctx context.Context, moves []move) error {
	needers, err := c.readNeeders(ctx, moves)
	if err != nil {
		return err
	}
	changed := map[int64]job{}
	for _, m := range moves {
		for _, seq := range needers[m.seq] {
			j, isChanged := changed[seq]
			if !isChanged {
				j = c.known[seq]
			}
			if j.unreadable != nil && j.awaitsNeeds() { // Its counts are lost, so it would wait for ever.
				j.state = stateUnreadable
				c.put(j)
			}
			if j.exists() && seq <= m.lastSeq && j.unreadable == nil {
				j.Needs.apply(m)
				if m.from == hasFailed || j.Needs.Failed == 0 {
					j.Needs.BlockedBy = ""
				}
				changed[seq] = j
			}
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(changed)) {
		j := changed[seq]
		if j.Needs.Failed > 0 && j.Needs.BlockedBy == "" && !j.Needs.AnyEnd {
			const query = "SELECT id FROM snakepit.need n JOIN snakepit.job j ON j.seq = n.needed WHERE n.seq = ? AND state || '' IN ('failed', 'cancelled') LIMIT 1"
			if err := c.one(ctx, []any{&j.Needs.BlockedBy}, query, seq); err != nil {
				return err
			}
		}
		c.settle(j)
	}
	return nil
}

// readNeeders makes the jobs known that need some others, and returns their seqs by those of the others.
func (c *change) readNeeders(ctx context.Context, moves []move) (map[int64][]int64, error) {
	moved := map[int64]bool{}
	for _, m := range moves {
		moved[m.seq] = true
	}
	needers, unknown := map[int64][]int64{}, map[int64]bool{}
	scan := func(row Row) error {
		var seq, needed int64
		err := row.Scan(&seq, &needed)
		needers[needed] = append(needers[needed], seq)
		if !c.known[seq].exists() {
			unknown[seq] = true
		}
		return err
	}
	err := c.eachLaterIn(ctx, scan, "SELECT seq, needed FROM snakepit.need WHERE needed IN (%s)", listOf(slices.Collect(maps.Keys(moved))))
	if err := cmp.Or(err, c.send(ctx)); err != nil {
		return nil, err
	}
	return needers, c.read(ctx, []*step{{seqs: slices.Collect(maps.Keys(unknown))}})
}

// stillNeeded tells which of some ended jobs must stay, since a job that may yet run reads their outcomes. A failed one
// that blocks a job isn't among them.
func (c *change) stillNeeded(ctx context.Context, jobs []job) (map[int64]bool, error) {
	kept := map[int64]bool{}
	if !c.hasNeeds {
		return kept, nil
	}
	var seqs []int64
	for _, j := range jobs {
		seqs = append(seqs, j.seq)
	}
	scan := func(row Row) error {
		var seq int64
		var needer job
		err := row.Scan(&seq, &needer.state)
		runsAnyway := needer.isUnfinished() && needer.state != stateBlocked
		kept[seq] = kept[seq] || runsAnyway || (needer.state != jobwire.Done && c.known[seq].state == jobwire.Done)
		return err
	}
	err := c.flush(ctx) // An earlier step may have added such a job.
	if err == nil {
		err = c.eachLaterIn(ctx, scan, "SELECT needed, state FROM snakepit.need JOIN snakepit.job USING (seq) WHERE needed IN (%s)", listOf(seqs))
	}
	return kept, cmp.Or(err, c.send(ctx))
}

// CancelWithNeeds implements jobstore.Jobs. A job is cancelled before those that it needs, so that their ends don't start it.
func (s *store) CancelWithNeeds(ctx context.Context, id string) (jobwire.Job, error) {
	cancelled, err := s.Cancel(ctx, id)
	var needed []job
	if err == nil {
		needed, err = s.allNeededBy(ctx, seqOfAttempt(cancelled.Run))
	}
	for some := range slices.Chunk(needed, maxSteps) {
		if err == nil {
			_, err = s.cancelEach(ctx, some, errdefs.New(errdefs.Cancelled, "the job was cancelled with a job that needs it"))
		}
	}
	return cancelled, err
}

// allNeededBy returns the jobs that a job needs and that aren't done, with theirs, the latest first.
func (s *store) allNeededBy(ctx context.Context, seq int64) (all []job, err error) {
	seen := map[int64]bool{}
	for left := []int64{seq}; len(left) > 0 && err == nil; left = left[1:] {
		var needed []job
		err = s.read(ctx, func(ctx context.Context, db statements) (err error) {
			needed, err = db.jobs(ctx, "seq IN (SELECT needed FROM snakepit.need WHERE seq = ?)", left[0])
			return err
		})
		for _, j := range slices.DeleteFunc(needed, func(j job) bool { return seen[j.seq] || j.state == jobwire.Done }) {
			all, seen[j.seq] = append(all, j), true
			if j.Needs.Total > 0 {
				left = append(left, j.seq)
			}
		}
	}
	slices.SortFunc(all, func(a, b job) int { return cmp.Compare(b.seq, a.seq) })
	return all, err
}

// ReadNeeded implements jobstore.Jobs.
func (s *store) ReadNeeded(ctx context.Context, attempt, after string) (jobwire.NeededPage, error) {
	page := jobwire.NeededPage{Jobs: []jobwire.Needed{}}
	last, _ := strconv.ParseInt(after, 10, 64) // The first page has none.
	err := s.read(ctx, func(ctx context.Context, db statements) error {
		const some = "seq IN (SELECT needed FROM snakepit.need WHERE seq = ? AND needed > ? ORDER BY needed LIMIT ?) ORDER BY seq"
		jobs, err := db.jobs(ctx, some, seqOfAttempt(attempt), last, neededAtOnce)
		if err != nil || len(jobs) == 0 {
			return err
		}
		var seqs []int64
		for size := int64(0); len(seqs) < len(jobs) && size < neededBytes; {
			j := jobs[len(seqs)]
			seqs, size = append(seqs, j.seq), size+j.OutcomeSize
		}
		outcomes := map[int64][]byte{}
		scan := func(row Row) error {
			var seq int64
			var encoded []byte
			err := row.Scan(&seq, &encoded)
			outcomes[seq] = encoded
			return err
		}
		if err := db.eachLaterIn(ctx, scan, "SELECT seq, bytes FROM snakepit.outcome WHERE seq IN (%s)", listOf(seqs)); err != nil {
			return err
		}
		s.damaged.note(jobs...)
		for _, j := range jobs[:len(seqs)] {
			if j.unreadable != nil || (j.state == jobwire.Done && !j.OutcomeSum.matches(outcomes[j.seq])) {
				return errDamagedOutcome(j.id)
			}
			page.Jobs, page.Next = append(page.Jobs, neededOf(j, outcomes[j.seq])), strconv.FormatInt(j.seq, 10)
		}
		return nil
	})
	return page, err
}

func neededOf(j job, outcome []byte) jobwire.Needed {
	d := j.describe()
	n := jobwire.Needed{ID: d.ID, State: d.State, Error: d.Error}
	if j.state == jobwire.Done {
		n.Result = outcome[1:]
	}
	return n
}
