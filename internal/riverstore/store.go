package riverstore

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"sync"
	"time"

	"github.com/riverqueue/river"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// store implements jobstore.Store.
type store struct {
	cfg   jobstore.Config
	db    Database
	node  string // names this start of the host
	river *river.Client[*sql.Tx]

	steps   chan *step
	closed  chan struct{}   // the writer has ended
	queues  map[string]bool // the pools whose queues River works; only the writer uses it
	wakeUps wakeUps
	held    heldRuns
	waiters waiters
	census  census
}

// Open is jobstore.Driver.Open for an open database. It closes the database after an error.
func Open(ctx context.Context, db Database, cfg jobstore.Config) (jobstore.Store, error) {
	s := &store{
		cfg: cfg, db: db, node: rand.Text(),
		steps: make(chan *step), closed: make(chan struct{}), queues: map[string]bool{}, wakeUps: make(wakeUps, 64),
		held:    heldRuns{hasRoom: make(chan struct{}, 1), byID: map[int64]*heldRun{}, byPool: map[string]int{}},
		waiters: waiters{byID: map[string]map[chan struct{}]bool{}},
		census:  census{ended: map[jobwire.State]uint64{}},
	}
	if err := s.open(ctx); err != nil {
		return nil, db.explain(errors.Join(err, db.close()))
	}
	return s, nil
}

func (s *store) open(ctx context.Context) (err error) {
	if err := s.db.openSchema(ctx, s.cfg.Owner); err != nil {
		return err
	}
	s.river, err = s.newRiver()
	if err != nil {
		return err
	}
	if err := s.adopt(ctx); err != nil {
		return err
	}
	s.takeCensus(ctx)
	return nil
}

// Run implements jobstore.Store. The writer outlasts River, whose last runs store their outcomes.
func (s *store) Run(ctx context.Context) {
	writing, endWriting := context.WithCancel(context.WithoutCancel(ctx))
	var writer, tasks sync.WaitGroup
	writer.Go(func() { s.runWriter(writing) })
	tasks.Go(func() { every(ctx, upkeepEvery, s.takeCensus) })
	tasks.Go(func() { every(ctx, upkeepEvery, s.keepUp) })
	if s.db.IsShared {
		tasks.Go(func() { every(ctx, idleLook, func(ctx context.Context) { _ = s.emptyInbox(ctx) }) })
	}
	s.runRiver(ctx)
	tasks.Wait()
	endWriting()
	writer.Wait()
	close(s.closed)
	if err := s.db.close(); err != nil {
		s.cfg.Log.Warn("the jobs' database wasn't closed cleanly", "error", err)
	}
}

func (s *store) runRiver(ctx context.Context) {
	for s.river.Start(ctx) != nil {
		if !sleep.For(ctx, upkeepEvery) {
			return
		}
	}
	<-s.river.Stopped()
}

// Snapshot implements jobstore.Store. It reads on a connection of its own, so jobs go on.
func (s *store) Snapshot(ctx context.Context, path string) error {
	_, err := s.db.Reader.ExecContext(ctx, "VACUUM INTO ?", path)
	return s.db.explain(err)
}

func errClosed() error { return driver.Draining() }

func nowMicros() int64 { return time.Now().UnixMicro() }
