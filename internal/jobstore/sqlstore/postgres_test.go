//go:build unix

package sqlstore_test

import (
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// prepare starts a server, and runs statements as its role, whose name is snakepit.
func prepare(t *testing.T, statements ...string) (*testpostgres.Server, *sql.DB) {
	t.Helper()
	r := &rig{t: t, server: testpostgres.Start(t)}
	r.cfg.URL = r.server.URL()
	db, _ := r.database()
	r.exec(db, statements...)
	return r.server, db
}

// wantAllRun has two nodes submit and run jobs side by side.
func wantAllRun(t *testing.T, nodes ...*rig) {
	t.Helper()
	const each = 40
	var submitting sync.WaitGroup
	for n, r := range nodes {
		for i := range each {
			submitting.Go(func() {
				if _, err := r.Submit(t.Context(), newJob(fmt.Sprint(n, "-", i), plan{})); err != nil {
					t.Error(err)
				}
			})
		}
	}
	submitting.Wait()
	ran := map[string]bool{}
	for range each * len(nodes) {
		var run heldRun
		select {
		case run = <-nodes[0].runs:
		case run = <-nodes[1].runs:
		case <-time.After(patience):
			t.Fatalf("only %d jobs have run", len(ran))
		}
		if ran[run.Job.ID] {
			t.Errorf("job %s runs twice", run.Job.ID)
		}
		ran[run.Job.ID] = true
		run.succeed("")
	}
}

func TestJobsRunUnderAnyIsolationAndAPublication(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, _ := prepare(t, "ALTER DATABASE postgres SET default_transaction_isolation = 'serializable'", "CREATE PUBLICATION changes FOR ALL TABLES")
	one, other := newRig(t, server), newRig(t, server)
	for _, paused := range []bool{true, false} {
		if err := one.SetPaused(t.Context(), paused); err != nil {
			t.Fatal(err)
		}
	}
	wantAllRun(t, one, other)
}

func TestJobsRunBehindPgBouncer(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, _ := prepare(t)
	url := server.StartPooler(t)
	one, other := newRig(t, server), newRig(t, server)
	for _, r := range []*rig{one, other} {
		r.reopen(func(cfg *jobstore.Config) { cfg.URL = url + "&pool_max_conns=10&keepalives=1" })
	}
	wantAllRun(t, one, other)
}

func TestJobsRunWithoutTheCachesOfPgx(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, _ := prepare(t)
	r := newRig(t, server)
	for _, settings := range []string{"statement_cache_capacity=0", "description_cache_capacity=0", "statement_cache_capacity=0&description_cache_capacity=0"} {
		r.reopen(func(cfg *jobstore.Config) { cfg.URL = server.URL() + "&" + settings })
		r.wantNoRun()
	}
}

func TestJobsThatStartAtOnceLeaveNoDeadTurns(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, db := prepare(t)
	r := newRig(t, server)
	for i := range 5 {
		id := fmt.Sprint("job", i)
		r.submit(id, plan{})
		r.next(id).succeed("")
		r.await(id, jobwire.Done)
	}
	var size int
	if err := db.QueryRowContext(t.Context(), "SELECT pg_relation_size('snakepit_jobs.turn')").Scan(&size); err != nil || size != 0 {
		t.Errorf("the table of turns has %d bytes, %v", size, err)
	}
}

func TestRoleNamedSnakepitKeepsItsOwnTables(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, db := prepare(t, "CREATE TABLE store AS SELECT 'own' AS name")
	newRig(t, server).wantNoRun()
	var name, schema string
	if err := db.QueryRowContext(t.Context(), "SELECT name, current_schema FROM store").Scan(&name, &schema); name != "own" || schema != "public" {
		t.Errorf("the role reads %q, and its tables go to %q: %v", name, schema, err)
	}
}

func TestLastingFaultNamesItsCure(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, db := prepare(t, "CREATE ROLE plain LOGIN")
	r := newRig(t, server)
	r.stop()
	r.exec(db, "DROP SCHEMA snakepit_jobs CASCADE")
	for want, url := range map[string]string{
		"needs CREATE":         strings.Replace(server.URL(), "snakepit@", "plain@", 1),
		"correct the role":     strings.Replace(server.URL(), "snakepit@", "nobody@", 1),
		"create that database": strings.Replace(server.URL(), "/postgres?", "/none?", 1),
		"remove that setting":  server.URL() + "&colour=red",
	} {
		r.cfg.URL = url
		_, err := r.driver.Open(t.Context(), r.cfg)
		if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(errdefs.Of(err).Hint, want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestNodeLeavesAServerThatHasBecomeReadOnly(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, db := prepare(t)
	r := newRig(t, server)
	r.wantNoRun()
	r.exec(db, "ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()")
	r.until("the trouble is known", func() bool { return r.Census().Trouble != nil })
	r.until("the node has no connection that writes", func() bool { return strings.Contains(fmt.Sprint(r.Census().Trouble), "read only connection") })
	r.exec(db, "ALTER SYSTEM RESET default_transaction_read_only", "SELECT pg_reload_conf()")
	r.until("the trouble is over", func() bool { return r.Census().Trouble == nil })
	r.wantNoRun()
}

func TestDatabaseThatHasLostCommitsIsPaused(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, db := prepare(t)
	one, other := newRig(t, server), newRig(t, server)
	other.room.Store(0)
	isPaused := func() bool { return strings.Contains(other.summary().Paused, "lost commits") }
	loseACommitOf := func(r *rig) {
		r.exec(db, "UPDATE snakepit_jobs.commits SET count = count - 1 WHERE node = '"+r.cfg.Node+"'")
	}
	resume := func() {
		if err := other.SetPaused(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		one.wantNoRun()
	}
	one.wantNoRun()
	loseACommitOf(one)
	one.until("the jobs are paused", isPaused)
	resume()

	one.stop()
	other.stop()
	loseACommitOf(one)
	one.open()
	if !strings.Contains(one.summary().Paused, "lost commits") {
		t.Errorf("after a start: %+v", one.summary())
	}
	if err := one.SetPaused(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	other.open()
	if other.submit("a", plan{After: hour}); isPaused() {
		t.Error("a node that comes back reports the same loss again")
	}
}

func TestEveryTimeOfAJobIsTheDatabases(t *testing.T) {
	slow.System(t)
	t.Parallel()
	for _, ahead := range []time.Duration{10 * time.Minute, -10 * time.Minute} {
		server, _ := prepare(t, "ALTER DATABASE postgres SET search_path = public, pg_catalog", fmt.Sprintf(
			"CREATE FUNCTION public.clock_timestamp() RETURNS timestamptz LANGUAGE sql AS $$SELECT pg_catalog.clock_timestamp() + '%.0f s'$$", ahead.Seconds()))
		r := newRig(t, server)
		r.reopen(func(cfg *jobstore.Config) { cfg.TTL = time.Minute })
		r.submit("later", plan{After: hour / 12})
		submitted := time.Now()
		job := r.submit("soon", plan{After: 500_000})
		if off := jobwire.Time(job.Created).Sub(submitted) - ahead; off.Abs() > patience {
			t.Errorf("the job's time is %s off the database's", off)
		}
		select {
		case run := <-r.runs:
			if run.Job.ID != "soon" || run.began.Sub(submitted) < 500*time.Millisecond {
				t.Errorf("job %s begins after %s", run.Job.ID, run.began.Sub(submitted))
			}
			run.succeed("done")
		case <-time.After(patience):
			t.Fatalf("no job runs while the database is %s ahead", ahead)
		}
		r.wantResult("soon", "done")
		if s := r.summary(); s.OldestDue != 0 || s.Queued != 1 {
			t.Errorf("%+v", s)
		}
	}
}

func TestOutcomeOutlastsAStopWithoutTheDatabase(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server, _ := prepare(t)
	r := newRig(t, server)
	r.submit("a", plan{})
	run := r.next("a")
	if err := server.Crash(t.Context()); err != nil {
		t.Fatal(err)
	}
	run.succeed("kept")
	r.until("the run has ended", func() bool { return len(run.end) == 0 })
	r.stop()
	if err := server.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.open()
	r.await("a", jobwire.Done)
	r.wantResult("a", "kept")
	r.wantNoRun()
}
