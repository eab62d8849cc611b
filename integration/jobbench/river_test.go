//go:build integration && linux

package jobbench_test

import (
	"context"
	"database/sql"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/riverdriver/riversqlite"
	"github.com/riverqueue/river/rivermigrate"
	_ "modernc.org/sqlite"
)

type emptyJob struct{ Data string }

func (emptyJob) Kind() string { return "empty" }

// newRiver starts River alone in this process, as durable as a host. It uses SQLite unless it has a URL.
func newRiver(b *testing.B, url string) runner {
	b.Helper()
	if url == "" {
		db, err := sql.Open("sqlite", "file:"+filepath.Join(b.TempDir(), "river.db")+"?_txlock=immediate&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)")
		must(b, err)
		b.Cleanup(func() { _ = db.Close() })
		db.SetMaxOpenConns(1)
		return startRiver(b, riversqlite.New(db))
	}
	// River is faster with 16 connections than with pgx's default of 4, and no faster with 64.
	pool, err := pgxpool.New(b.Context(), url+"&synchronous_commit=on&pool_max_conns=16")
	must(b, err)
	b.Cleanup(pool.Close)
	return startRiver(b, riverpgxv5.New(pool))
}

func startRiver[Tx any](b *testing.B, driver riverdriver.Driver[Tx]) runner {
	b.Helper()
	ctx, log := context.WithoutCancel(b.Context()), slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	migrator, err := rivermigrate.New(driver, &rivermigrate.Config{Logger: log})
	must(b, err)
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	must(b, err)
	empty := river.NewWorkers()
	river.AddWorker(empty, river.WorkFunc(func(context.Context, *river.Job[emptyJob]) error { return nil }))
	queue, err := river.NewClient(driver, &river.Config{
		Workers: empty, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 100}}, FetchCooldown: time.Millisecond, Logger: log,
	})
	must(b, err)
	must(b, queue.Start(ctx))
	b.Cleanup(func() { must(b, queue.Stop(ctx)) })
	return func(n int) float64 {
		// River sends such an event once the job's end is committed.
		completed, cancel := queue.SubscribeConfig(&river.SubscribeConfig{ChanSize: n, Kinds: []river.EventKind{river.EventKindJobCompleted}})
		defer cancel()
		return timeOf(func() {
			repeat(b, submitters, n, func(ctx context.Context, _ int) error {
				_, err := queue.Insert(ctx, emptyJob{"x"}, nil)
				return err
			})
			await(b, "the end of River's jobs", func() bool { return len(completed) == n })
		})
	}
}
