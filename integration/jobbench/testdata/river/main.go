// River runs empty jobs on River alone, as durable as a host. It's a module of its own, so Snakepit's users don't get River.
//
//	river SUBMITTERS postgres://…|FILE
//
// For each number on its standard input it submits that many jobs, and prints the seconds until all have ended.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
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

func main() {
	ctx := context.Background()
	submitters, err := strconv.Atoi(os.Args[1])
	must(err)
	if !strings.HasPrefix(os.Args[2], "postgres://") {
		db, err := sql.Open("sqlite", "file:"+os.Args[2]+"?_txlock=immediate&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)")
		must(err)
		db.SetMaxOpenConns(1)
		serve(ctx, riversqlite.New(db), submitters)
		return
	}
	// River is faster with 16 connections than with pgx's default of 4, and no faster with 64.
	pool, err := pgxpool.New(ctx, os.Args[2]+"&synchronous_commit=on&pool_max_conns=16")
	must(err)
	serve(ctx, riverpgxv5.New(pool), submitters)
}

func serve[Tx any](ctx context.Context, driver riverdriver.Driver[Tx], submitters int) {
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	migrator, err := rivermigrate.New(driver, &rivermigrate.Config{Logger: logger})
	must(err)
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	must(err)
	empty := river.NewWorkers()
	river.AddWorker(empty, river.WorkFunc(func(context.Context, *river.Job[emptyJob]) error { return nil }))
	queue, err := river.NewClient(driver, &river.Config{
		Workers: empty, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 100}}, FetchCooldown: time.Millisecond, Logger: logger,
	})
	must(err)
	must(queue.Start(ctx))
	for {
		var n int
		if _, err := fmt.Scanln(&n); err != nil {
			must(queue.Stop(ctx))
			return
		}
		fmt.Println(run(ctx, queue, submitters, n).Seconds())
	}
}

func run[Tx any](ctx context.Context, queue *river.Client[Tx], submitters, n int) time.Duration {
	// River sends such an event once the job's end is committed.
	completed, cancel := queue.SubscribeConfig(&river.SubscribeConfig{ChanSize: n, Kinds: []river.EventKind{river.EventKindJobCompleted}})
	defer cancel()
	began := time.Now()
	var submitted atomic.Int64
	for range submitters {
		go func() {
			for submitted.Add(1) <= int64(n) {
				_, err := queue.Insert(ctx, emptyJob{"x"}, nil)
				must(err)
			}
		}()
	}
	for range n {
		<-completed
	}
	return time.Since(began)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
