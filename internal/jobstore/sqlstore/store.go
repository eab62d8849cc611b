package sqlstore

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"sync"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// store implements jobstore.Store.
type store struct {
	cfg  jobstore.Config
	db   Database
	node string // names this start of the host

	steps  chan *step
	closed chan struct{} // the writer has ended
	// startRun is nil while the store takes no job: before Run, and once that ends. Only the writer uses it.
	startRun func(job)

	// Only the upkeep uses these.
	kept                 []string // the files of the last stop's outcomes that aren't stored yet
	hasRetriedUnreadable bool
	sweep                sweep

	isChecked bool // SQLite's file was checked at the open

	clock   clock
	witness witness // of PostgreSQL
	tally   tally   // of SQLite
	held    heldRuns
	waiters waiters
	census  census
	damaged damagedRows
}

// Open is jobstore.Driver.Open for an open database. It closes the database after an error.
func Open(ctx context.Context, db Database, cfg jobstore.Config) (jobstore.Store, error) {
	s := &store{
		cfg: cfg, db: db, node: rand.Text(), steps: make(chan *step), closed: make(chan struct{}),
		held:    heldRuns{byID: map[runID]*heldRun{}, byPool: map[string]int{}},
		waiters: waiters{byID: map[string]map[chan struct{}]bool{}},
		census:  census{ended: map[jobwire.State]uint64{}},
		damaged: damagedRows{seqs: map[int64]bool{}},
	}
	if err := s.open(ctx); err != nil {
		return nil, db.explain(errors.Join(err, s.tally.close(), db.close()))
	}
	return s, nil
}

func (s *store) open(ctx context.Context) error {
	if !s.db.IsShared {
		if err := s.checkSmallFile(ctx); err != nil {
			return err
		}
	}
	if err := s.db.openSchema(ctx, s.cfg); err != nil {
		return err
	}
	if err := s.watchCommits(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	s.kept = s.findKeptOutcomes()
	if err := s.adopt(ctx); err != nil {
		return err
	}
	s.takeCensus(ctx)
	return nil
}

// watchCommits loads what this node knows of the database's commits.
func (s *store) watchCommits(ctx context.Context) error {
	if s.db.IsShared {
		s.witness.load(s.folder(), s.cfg.Owner)
		return nil
	}
	if err := s.tally.open(jobstore.TallyOf(s.cfg.Path), s.cfg.Owner); err != nil {
		s.cfg.Log.Error("the jobs' commits can't be counted until the next start, so a loss of some would go unnoticed", "error", err)
	}
	return s.db.in(direct{s.db.Writer}).exec(ctx, commitsTable) // Earlier versions make the table only in PostgreSQL.
}

// folder is in the data directory, also with PostgreSQL.
func (s *store) folder() string { return filepath.Dir(s.cfg.Path) }

// Run implements jobstore.Store.
func (s *store) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { every(ctx, upkeepEvery, s.takeCensus) })
	tasks.Go(func() { every(ctx, upkeepEvery, s.keepUp) })
	if s.db.IsShared {
		tasks.Go(func() { every(ctx, idleLook, func(ctx context.Context) { _ = s.emptyInbox(ctx) }) })
	} else {
		tasks.Go(func() { s.finishCheck(ctx) })
	}
	var runs sync.WaitGroup
	s.startRun = func(j job) { runs.Go(func() { s.work(ctx, j) }) }
	s.runWriter(ctx, ctx.Done())

	s.startRun = nil
	ended := make(chan struct{})
	tasks.Go(func() {
		runs.Wait()
		close(ended)
	})
	s.runWriter(ctx, ended) // The last runs store their outcomes.
	close(s.closed)
	tasks.Wait()
	if err := errors.Join(s.witness.save(), s.tally.close(), s.db.close()); err != nil {
		s.cfg.Log.Warn("the jobs' database wasn't closed cleanly", "error", err)
	}
}

// Snapshot implements jobstore.Store. It reads on a connection of its own, so jobs go on.
func (s *store) Snapshot(ctx context.Context, path string) error {
	if err := s.refuseAway(); err != nil { // The copy of a damaged file may look sound.
		return err
	}
	_, err := s.db.Reader.ExecContext(ctx, "VACUUM INTO ?", path)
	return s.db.explain(err)
}

func errClosed() error { return driver.Draining() }
