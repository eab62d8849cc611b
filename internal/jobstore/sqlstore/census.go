package sqlstore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"sync"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// census is what the store knows without a read.
type census struct {
	mu         sync.Mutex // guards all below
	summary    jobwire.Summary
	oldestPool string
	unreadable int64
	hasBlocked bool
	runningOf  map[jobstore.Tool]int
	ended      map[jobwire.State]uint64
	readErr    error // of the latest summary or heartbeat
	writeErr   error // of the latest transaction
	damage     error // of the check of SQLite's file
}

// Summary implements jobstore.Store.
func (s *store) Summary(ctx context.Context) (summary jobwire.Summary, err error) {
	err = s.read(ctx, func(ctx context.Context, _ statements) (err error) {
		summary, err = s.readSummary(ctx)
		return err
	})
	return summary, err
}

func (s *store) readSummary(ctx context.Context) (sum jobwire.Summary, err error) {
	const query = `SELECT owner, paused,
		coalesce((SELECT jobs FROM snakepit.usage WHERE owner = '` + allOwners + `'), 0),
		coalesce((SELECT bytes FROM snakepit.usage WHERE owner = '` + allOwners + `'), 0),
		(SELECT count(*) FROM snakepit.job WHERE state = 'running'),
		coalesce((SELECT min(at) FROM snakepit.job WHERE state = 'queued'), 0),
		coalesce((SELECT min(at) FROM snakepit.job WHERE state = 'blocked'), 0),
		coalesce((SELECT pool FROM snakepit.job WHERE state = 'queued' ORDER BY at LIMIT 1), ''),
		(SELECT count(*) FROM snakepit.job WHERE state = '` + string(stateUnreadable) + `')`
	inInbox := ""
	if s.db.IsShared {
		inInbox = " + (SELECT count(*) FROM snakepit.inbox WHERE unreadable)"
	}
	var owner, oldestPool string
	var unfinished, firstQueued, firstBlocked, unreadable int64
	targets := []any{&owner, &sum.Paused, &unfinished, &sum.Bytes, &sum.Running, &firstQueued, &firstBlocked, &oldestPool, &unreadable}
	if err := s.db.reads().one(ctx, targets, query+inInbox+" FROM snakepit.store"); err != nil {
		return sum, err
	}
	sum.Queued = unfinished - sum.Running
	for _, first := range []int64{firstQueued, firstBlocked} { // With this condition in the query, SQLite reads all waiting jobs.
		if first != 0 && first <= s.clock.now() {
			sum.OldestDue = min(first, cmp.Or(sum.OldestDue, first))
		}
	}
	s.census.mu.Lock()
	defer s.census.mu.Unlock()
	s.census.summary, s.census.oldestPool, s.census.unreadable, s.census.hasBlocked = sum, oldestPool, unreadable, firstBlocked != 0
	return sum, s.checkOwner(owner)
}

// Census implements jobstore.Store.
func (s *store) Census() jobstore.Census {
	damaged := len(s.damaged.list())
	s.census.mu.Lock()
	defer s.census.mu.Unlock()
	return jobstore.Census{
		Summary: s.census.summary, OldestPool: s.census.oldestPool, Unreadable: s.census.unreadable, HasBlocked: s.census.hasBlocked,
		RunningOf: s.census.runningOf, DamagedFinished: damaged, Ended: maps.Clone(s.census.ended), Trouble: cmp.Or(s.census.damage, s.census.readErr, s.census.writeErr),
	}
}

// takeCensus also finds out whether the database is there.
func (s *store) takeCensus(ctx context.Context) {
	var err error
	if s.db.IsShared {
		err = s.checkServer(ctx)
	}
	_ = s.tally.sync() // The status tells of a disk in trouble.
	if err == nil {
		_, err = s.readSummary(ctx)
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		s.noteTrouble(&s.census.readErr, s.db.explain(err))
	}
}

// checkServer sends the heartbeat, and reads the server's clock and its counts of commits.
func (s *store) checkServer(ctx context.Context) error {
	if err := s.beat(ctx); err != nil {
		return err
	}
	var now, setBack int64
	var encoded []byte
	var commits map[string]int64
	if err := s.db.in(direct{s.db.Writer}).one(ctx, []any{&now, &setBack, &encoded}, "SELECT "+serverTime+", set_back, "+selectCommits+" FROM snakepit.store"); err != nil {
		return err
	}
	s.clock.set(now)
	if err := json.Unmarshal(encoded, &commits); err != nil {
		return err
	}
	s.witness.see(commits, now, false)
	_ = s.witness.save() // The next commit has it tried again, and the status tells of a disk in trouble.
	if s.witness.misses(commits, setBack) && s.refuseAway() == nil {
		// Each transaction looks for lost commits. A commit of this node may also have overtaken the read.
		_ = s.write(ctx, &step{apply: func(context.Context, *change) error { return nil }})
	}
	return nil
}

func (s *store) noteWrite(err error) { s.noteTrouble(&s.census.writeErr, err) }

// noteTrouble logs when the trouble begins and ends.
func (s *store) noteTrouble(last *error, err error) {
	s.census.mu.Lock()
	hadTrouble := *last != nil
	*last = err
	if err == nil && hadTrouble { // A database that is back may get no write for long.
		s.census.writeErr = nil
	}
	s.census.mu.Unlock()
	switch {
	case err != nil && !hadTrouble:
		s.cfg.Log.Error("stored jobs wait, and none can be submitted", "error", err)
	case err == nil && hadTrouble:
		s.cfg.Log.Info("stored jobs go on")
	}
}

// refuseAway spares callers the timeouts of a server that is known not to answer, and keeps a node off a store that
// another cluster has taken.
func (s *store) refuseAway() error {
	select {
	case <-s.closed:
		return errClosed()
	default:
	}
	s.census.mu.Lock()
	defer s.census.mu.Unlock()
	if !s.db.IsShared || errdefs.ReasonOf(s.census.readErr) == errdefs.DiskFull {
		return s.census.damage
	}
	return s.census.readErr
}

func (s *store) countRunning(running []job) {
	counts := map[jobstore.Tool]int{}
	for _, j := range running {
		counts[jobstore.Tool{Pool: j.pool, Name: j.Tool}]++
	}
	s.census.mu.Lock()
	defer s.census.mu.Unlock()
	s.census.runningOf = counts
}

func (s *store) countEnded(states []jobwire.State) {
	s.census.mu.Lock()
	defer s.census.mu.Unlock()
	for _, state := range states {
		s.census.ended[state]++
	}
}
