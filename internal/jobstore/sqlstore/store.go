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

	clock   clock
	witness witness
	held    heldRuns
	waiters waiters
	census  census
}

// Open is jobstore.Driver.Open for an open database. It closes the database after an error.
func Open(ctx context.Context, db Database, cfg jobstore.Config) (jobstore.Store, error) {
	s := &store{
		cfg: cfg, db: db, node: rand.Text(), steps: make(chan *step), closed: make(chan struct{}),
		held:    heldRuns{byID: map[runID]*heldRun{}, byPool: map[string]int{}},
		waiters: waiters{byID: map[string]map[chan struct{}]bool{}},
		census:  census{ended: map[jobwire.State]uint64{}},
	}
	if err := s.open(ctx); err != nil {
		return nil, db.explain(errors.Join(err, db.close()))
	}
	return s, nil
}

func (s *store) open(ctx context.Context) error {
	if err := s.db.openSchema(ctx, s.cfg); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, baseTimeout)
	defer cancel()
	s.kept = s.findKeptOutcomes()
	s.witness.load(s.folder(), s.cfg.Owner)
	if err := s.adopt(ctx); err != nil {
		return err
	}
	s.takeCensus(ctx)
	return nil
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
	if err := errors.Join(s.witness.save(), s.db.close()); err != nil {
		s.cfg.Log.Warn("the jobs' database wasn't closed cleanly", "error", err)
	}
}

// Snapshot implements jobstore.Store. It reads on a connection of its own, so jobs go on.
func (s *store) Snapshot(ctx context.Context, path string) error {
	_, err := s.db.Reader.ExecContext(ctx, "VACUUM INTO ?", path)
	return s.db.explain(err)
}

func errClosed() error { return driver.Draining() }
