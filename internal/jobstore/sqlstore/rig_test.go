//go:build unix

package sqlstore_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/postgres"
	"github.com/snakepit-go/snakepit/host/sqlite"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const patience = 30 * time.Second

// rig is a real database, with runs that the test ends.
type rig struct {
	jobstore.Store

	t      *testing.T
	driver jobstore.Driver
	server *testpostgres.Server // nil: SQLite
	cfg    jobstore.Config
	room   atomic.Int64
	runs   chan heldRun
	stop   func()

	refused  atomic.Pointer[string] // the tool whose jobs wait
	bound    atomic.Int64           // the max_running of the tool bounded
	failed   sync.Map               // by id: whether the latest failure was final
	released sync.Map               // the set of attempts
}

type heldRun struct {
	jobstore.Run

	began time.Time
	end   chan jobstore.Outcome
}

func (r heldRun) succeed(result string) { r.end <- jobstore.Outcome{Result: []byte(result)} }

func (r heldRun) fail() {
	r.end <- jobstore.Outcome{Err: errdefs.New(errdefs.PythonException, "a NUL \x00 and \xff")}
}

func newRig(t *testing.T, server *testpostgres.Server) *rig {
	t.Helper()
	r := &rig{t: t, driver: sqlite.Driver(), server: server, runs: make(chan heldRun, 1000)}
	r.room.Store(1)
	r.cfg = jobstore.Config{
		Path: filepath.Join(t.TempDir(), "a b?", jobstore.File), Owner: "first", Node: rand.Text(), TTL: time.Hour, MaxJobs: 1000, MaxBytes: 1 << 30,
		Log: hclog.NewNullLogger(), Run: r.hold, AllNodesAreCurrent: func() bool { return true },
		Release: func(_ context.Context, attempt string) { r.released.Store(attempt, true) }, Refusal: r.refusal,
		IsSuspect: func(pool, tool string) bool { return r.refusal(pool, tool) != nil },
		RecordTTL: time.Hour, Failed: func(job jobwire.Job, _ error, isFinal bool) { r.failed.Store(job.ID, isFinal) },
		MaxRunning: r.maxRunning,
		Limits:     func() map[string]int { return map[string]int{"p": int(r.room.Load())} },
	}
	if server != nil {
		r.driver, r.cfg.URL = postgres.Driver(), server.URL()
	}
	r.open()
	return r
}

func (r *rig) refusal(_, tool string) error {
	if refused := r.refused.Load(); refused == nil || *refused != tool {
		return nil
	}
	return &errdefs.Error{Reason: errdefs.ToolNotFound, Message: "it's missing", RetryAfter: 50 * time.Millisecond}
}

func (r *rig) maxRunning(_, tool string) int {
	if tool != bounded {
		return 0
	}
	return int(r.bound.Load())
}

func (r *rig) hold(ctx context.Context, run jobstore.Run) jobstore.Outcome {
	held := heldRun{Run: run, began: time.Now(), end: make(chan jobstore.Outcome, 1)}
	r.runs <- held
	select {
	case o := <-held.end:
		return o
	case <-ctx.Done():
		return jobstore.Outcome{Verdict: jobstore.Undecided}
	}
}

func (r *rig) open() {
	r.t.Helper()
	if err := r.tryOpen(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) tryOpen() error {
	store, err := r.driver.Open(r.t.Context(), r.cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { store.Run(ctx) })
	r.Store, r.stop = store, func() { cancel(); running.Wait() }
	r.t.Cleanup(r.stop)
	return nil
}

func (r *rig) reopen(change func(*jobstore.Config)) {
	r.t.Helper()
	r.stop()
	change(&r.cfg)
	r.open()
}

func newJob(id string, plan jobwire.Submission) jobstore.New {
	plan.Tool, plan.Pool = cmp.Or(plan.Tool, "tool"), "p"
	return jobstore.New{ID: id, Party: plan.Caller, Owner: plan.Caller, Plan: plan, Digest: 1, Call: []byte("call of " + id)}
}

func (r *rig) submit(id string, plan jobwire.Submission) jobwire.Job {
	r.t.Helper()
	job, err := r.Submit(r.t.Context(), newJob(id, plan))
	if err != nil {
		r.t.Fatal(err)
	}
	return job
}

func (r *rig) next(wantID string) heldRun {
	r.t.Helper()
	select {
	case run := <-r.runs:
		if wantID != "" && run.Job.ID != wantID {
			r.t.Fatalf("job %s runs, want %s", run.Job.ID, wantID)
		}
		if due := jobwire.Time(run.Job.Due); run.began.Before(due) {
			r.t.Errorf("job %s has begun %s early", run.Job.ID, due.Sub(run.began))
		}
		return run
	case <-time.After(patience):
		r.t.Fatalf("job %s doesn't run", wantID)
		return heldRun{}
	}
}

// wantNoRun shows with a later job that no job was ready.
func (r *rig) wantNoRun() {
	r.t.Helper()
	r.submit("probe", jobwire.Submission{After: 50_000, Replace: true})
	r.next("probe").succeed("")
	r.await("probe", jobwire.Done)
}

func (r *rig) until(what string, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(patience); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(end) {
			r.t.Fatal("never: " + what)
		}
	}
}

func (r *rig) await(id string, state jobwire.State) (job jobwire.Job) {
	r.t.Helper()
	r.until(id+" is "+string(state), func() bool {
		job, _ = r.Get(r.t.Context(), id)
		return job.State == state
	})
	return job
}

func (r *rig) outcome(id string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	result, err := r.Await(ctx, id, func(jobwire.Job) error { return nil })
	return string(result), err
}

func (r *rig) wantResult(id, want string) {
	r.t.Helper()
	if got, err := r.outcome(id); got != want || err != nil {
		r.t.Errorf("job %s gives %q, %v; want %q", id, got, err, want)
	}
}

func (r *rig) wantError(id string, want errdefs.Reason) {
	r.t.Helper()
	_, err := r.outcome(id)
	r.wantReason(err, want)
}

func (r *rig) wantReason(err error, want errdefs.Reason) {
	r.t.Helper()
	if errdefs.ReasonOf(err) != want {
		r.t.Errorf("%v, want %s", err, want)
	}
}

func (r *rig) summary() jobwire.Summary {
	r.t.Helper()
	s, err := r.Summary(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

func ended(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}
