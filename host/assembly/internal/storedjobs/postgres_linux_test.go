package storedjobs_test

import (
	"bytes"
	"database/sql"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/jackc/pgx/v5"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/postgres"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestJobOfATransactionExistsOnlyIfThatCommits(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server := testpostgres.Start(t)
	r := newRig(t, "job_database="+server.URL())
	r.cfg.Jobs = postgres.Driver()
	c := r.start().dial(r.Socket())
	submit := func(tx any, id, item string) *snakepit.Job {
		job, err := postgres.SubmitTx(t.Context(), tx, c, "add", args{"item": item}, snakepit.Plan{}, snakepit.CallID(id), snakepit.Session("s"))
		r.must(err)
		return job
	}
	conn, err := pgx.Connect(t.Context(), server.URL())
	r.must(err)
	defer conn.Close(t.Context())
	db, err := sql.Open("pgx", server.URL())
	r.must(err)
	defer db.Close()

	rolledBack, err := conn.Begin(t.Context())
	r.must(err)
	never := submit(rolledBack, "never", "?")
	committed, err := db.BeginTx(t.Context(), nil)
	r.must(err)
	taken := submit(committed, "taken", "!")
	submit(committed, "b", "b")
	last := submit(committed, "c", "c")
	r.wantText(r.submit(c, "add", args{"item": "a"}, snakepit.Plan{}, snakepit.CallID("taken"), snakepit.Session("s")), "a")
	r.wantError(last.Refresh(t.Context()), errdefs.CallNotFound, "")
	r.must(rolledBack.Rollback(t.Context()))
	r.must(committed.Commit())

	r.wantText(r.submit(c, "add", args{"item": "d"}, snakepit.Plan{}, snakepit.CallID("d"), snakepit.Session("s")), "abcd")
	r.wantText(last, "abc")
	r.wantError(never.Refresh(t.Context()), errdefs.CallNotFound, "")
	r.wantError(taken.Result(t.Context(), new(string)), errdefs.Conflict, "a different job")
	r.wantError(taken.Delete(t.Context()), errdefs.Conflict, "a different job")
	if ids := r.ids(c); !strings.HasPrefix(ids, "d c b taken~") {
		t.Errorf("the jobs are %s", ids)
	}
}

// The transaction locks the host out of its tables, as the last connection of a pooler would.
func TestSubmitTxReturnsWhileTheHostCannotUseItsDatabase(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server := testpostgres.Start(t)
	r := newRig(t, "job_database="+server.URL(), "session_ttl=1h")
	r.cfg.Jobs = postgres.Driver()
	c := r.start().dial(r.Socket())
	r.wantText(r.submit(c, "add", args{"item": "a"}, snakepit.Plan{}, snakepit.Session("s")), "a")
	conn, err := pgx.Connect(t.Context(), server.URL())
	r.must(err)
	defer conn.Close(t.Context())
	tx, err := conn.Begin(t.Context())
	r.must(err)
	_, err = tx.Exec(t.Context(), "LOCK TABLE snakepit_jobs.store, snakepit_jobs.job")
	r.must(err)

	job, err := postgres.SubmitTx(t.Context(), tx, c, "add", args{"item": "b"}, snakepit.Plan{After: time.Millisecond}, snakepit.Session("s"))
	r.must(err)
	_, err = postgres.SubmitTx(t.Context(), tx, c, "add", args{"misspelt": "c"}, snakepit.Plan{})
	r.wantError(err, errdefs.InvalidArguments, "misspelt")
	r.must(tx.Commit(t.Context()))
	r.wantText(job, "ab")
}

func TestCallsGoOnWhileTheDatabaseIsAwayAndItsURLStaysSecret(t *testing.T) {
	slow.System(t)
	server := testpostgres.Start(t)
	url := strings.Replace(server.URL(), "@", ":hunter2hunter2@", 1)
	t.Setenv("SNAKEPIT_JOB_DATABASE", url)
	t.Setenv("DATABASE_URL", "postgres://the-tools-own")
	var log bytes.Buffer
	r := newRig(t)
	r.cfg.Jobs, r.cfg.Environ, r.cfg.Logger = postgres.Driver(), os.Environ(), hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Trace})
	r.must(server.Crash(t.Context()))
	r.start()
	_, refusal := snakepit.Submit(t.Context(), r, "who", nil, snakepit.Plan{})
	r.wantError(refusal, errdefs.HostUnreachable, "database")
	warnings := r.Warnings()
	var environment map[string]string
	r.must(r.Call(t.Context(), "environment", nil, &environment, snakepit.Session("s"), snakepit.CallID("named")))
	r.must(r.CloseSession(t.Context(), "s"))

	r.must(server.Up(t.Context()))
	r.until("the warning is gone", func() bool { return len(r.Warnings()) == 0 })
	r.wantText(r.submit(r, "who", nil, snakepit.Plan{}), "")
	r.must(r.Close())
	if told := fmt.Sprint(refusal, warnings, environment, &log); strings.Contains(told, "hunter2") || len(warnings) != 1 || environment["DATABASE_URL"] == "" {
		t.Error(told)
	}
}

func TestAnotherRegistryTakesTheDatabaseOverAndPausesIt(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, "job_database="+testpostgres.Start(t).URL())
	r.cfg.Jobs = postgres.Driver()
	r.submit(r.start(), "who", nil, snakepit.Plan{After: time.Hour}, snakepit.CallID("a"))
	r.must(r.Close())
	r.cfg.DataDir = t.TempDir()
	r.start()
	r.until("the jobs are paused", func() bool { return strings.Contains(fmt.Sprint(r.Warnings()), "recovered or replaced") })
	if ids := r.ids(r); ids != "a" {
		t.Errorf("the jobs are %q", ids)
	}
}
