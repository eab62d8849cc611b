package sqlstore

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxSteps and maxStepBytes bound a transaction.
	maxSteps     = 256
	maxStepBytes = 16 << 20
	// baseTimeout bounds a read, and a transaction that gets a second more for each MiB.
	baseTimeout = 10 * time.Second
	// idleLook is the longest time between two looks for a job to take. Pools change, and other nodes submit.
	idleLook = 200 * time.Millisecond
	// emptyLook is the shortest time after a transaction that has found nothing to do.
	emptyLook = 10 * time.Millisecond
)

// step is one caller's part of a transaction.
type step struct {
	// These say what change.read gets for it.
	ids, owners []string
	seqs        []int64

	size int // about how many bytes it writes
	// apply may run again after a failed transaction. An *errdefs.Error refuses only this step, which has changed nothing then.
	apply func(context.Context, *change) error
	done  chan error
}

// write blocks until a step is on disk.
func (s *store) write(ctx context.Context, st *step) error {
	if err := s.refuseAway(); err != nil {
		return err
	}
	st.done = make(chan error, 1)
	select {
	case s.steps <- st:
	case <-s.closed:
		return errClosed()
	case <-ctx.Done():
		return errdefs.Ended(ctx, "before the jobs' database took the change")
	}
	select {
	case err := <-st.done:
		return err
	case <-ctx.Done():
		return calls.HasBegun(errdefs.Ended(ctx, "while the change was written; it may be stored"))
	}
}

// runWriter commits the waiting steps, and takes jobs when they are ready, until end is closed.
func (s *store) runWriter(ctx context.Context, end <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var steps []*step
		select {
		case first := <-s.steps:
			steps = s.gather(first)
		case <-timer.C:
		case <-end:
			return
		}
		timer.Reset(s.writeOnce(context.WithoutCancel(ctx), steps))
	}
}

func (s *store) gather(first *step) []*step {
	steps := []*step{first}
	for size := first.size; len(steps) < maxSteps && size < maxStepBytes; {
		select {
		case next := <-s.steps:
			steps, size = append(steps, next), size+next.size
		default:
			return steps
		}
	}
	return steps
}

// writeOnce returns the time until the next look. Without steps it only reads, unless a job is ready.
func (s *store) writeOnce(ctx context.Context, steps []*step) time.Duration {
	var limits map[string]int
	if s.startRun != nil {
		limits = s.cfg.Limits()
	}
	if len(steps) > 0 {
		s.commit(ctx, steps, limits)
		return 0
	}
	if wait := s.untilReady(ctx, limits); wait > 0 {
		return wait
	}
	if !s.commit(ctx, nil, limits) {
		return idleLook
	}
	return emptyLook
}

// untilReady returns how long it is until this node can take a job, or else idleLook.
func (s *store) untilReady(ctx context.Context, limits map[string]int) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	wait := idleLook
	for pool, limit := range limits {
		if s.held.count(pool) >= limit || s.refuseAway() != nil {
			continue
		}
		ready := s.clock.now() + idleLook.Microseconds()
		const query = "SELECT ready FROM snakepit.turn WHERE pool = ? AND (SELECT paused FROM snakepit.store) = '' ORDER BY ready LIMIT 1"
		if s.db.reads().one(ctx, []any{&ready}, query, pool) == nil { // The upkeep reports the trouble.
			wait = min(wait, time.Duration(ready-s.clock.now())*time.Microsecond)
		}
	}
	return wait
}

// commit answers each step, and reports whether the transaction is stored. If the disk is full or the database refuses, each
// step is tried by itself, so that one value doesn't keep the others out.
func (s *store) commit(ctx context.Context, steps []*step, limits map[string]int) bool {
	refusals, err := s.transact(ctx, steps, limits)
	if reason := errdefs.ReasonOf(err); (reason == errdefs.DiskFull || reason == errdefs.InvalidConfig) && len(steps) > 1 {
		for _, st := range steps {
			s.commit(ctx, []*step{st}, nil)
		}
		return false
	}
	s.noteWrite(err)
	for i, st := range steps {
		if err != nil {
			st.done <- err
		} else {
			st.done <- refusals[i]
		}
	}
	return err == nil
}

func (s *store) transact(ctx context.Context, steps []*step, limits map[string]int) (refusals []error, err error) {
	ctx, cancel := context.WithTimeout(ctx, baseTimeout+uploadTime(steps))
	defer cancel()
	tx, err := s.db.begin(ctx)
	if err != nil {
		return nil, s.db.explain(err)
	}
	defer tx.close(ctx)
	c, err := s.newChange(ctx, tx, steps)
	if err == nil {
		refusals, err = c.apply(ctx, steps)
	}
	if err == nil {
		err = c.takeReady(ctx, limits)
	}
	if err != nil {
		s.letGo(c.effects.taken)
		return nil, s.db.explain(err)
	}
	return refusals, c.commit(ctx)
}

func uploadTime(steps []*step) (upload time.Duration) {
	for _, st := range steps {
		upload += transferTime(int64(st.size))
	}
	return upload
}

// transferTime is what a statement gets beyond baseTimeout for its bytes: a second for each MiB.
func transferTime(bytes int64) time.Duration { return time.Duration(bytes>>20) * time.Second }

func (c *change) commit(ctx context.Context) error {
	if err := cmp.Or(c.writeTurns(ctx), c.countInSQLite(ctx)); err != nil {
		c.store.letGo(c.effects.taken)
		return c.store.db.explain(err)
	}
	if err := c.tx.commit(ctx); err != nil {
		c.store.letGo(c.effects.taken) // If they are stored as taken, the upkeep rescues them.
		return c.store.explainCommit(err)
	}
	if c.isShared {
		c.commits[c.store.cfg.Node]++
		c.store.witness.see(c.commits, c.now, true)
	} else {
		c.store.tally.set(c.tallied + 1)
	}
	c.store.takeEffect(c.effects)
	return nil
}

func (s *store) letGo(taken []job) {
	for _, j := range taken {
		s.held.remove(j.run())
	}
}

func (c *change) apply(ctx context.Context, steps []*step) (refusals []error, err error) {
	if err := c.checkOwner(); err != nil {
		return nil, err
	}
	if err := c.noticeSetback(ctx); err != nil || len(steps) == 0 {
		return nil, err
	}
	for _, st := range steps {
		err := st.apply(ctx, c)
		var refusal *errdefs.Error
		if err != nil && !errors.As(err, &refusal) {
			return nil, err
		}
		refusals = append(refusals, err)
	}
	return refusals, c.flush(ctx)
}

func (s *store) explainCommit(err error) error {
	e := *errdefs.Of(s.db.explain(err))
	if e.Reason != errdefs.HostUnreachable { // The database has answered.
		return &e
	}
	e.MayHaveRun, e.Hint = true, "the change may be stored; repeat it with the same id"
	return &e
}

func (s *store) takeEffect(e effects) {
	if e.setback != "" {
		s.cfg.Log.Error(e.setback)
	}
	for _, j := range e.taken {
		s.startRun(j)
	}
	for _, run := range e.stopped {
		s.held.stop(run)
	}
	for _, f := range e.failed {
		s.cfg.Failed(f.job, f.err, f.isFinal)
	}
	s.countEnded(e.ended)
	s.waiters.wake(e.changed)
}
