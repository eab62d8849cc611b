//go:build unix

package sqlstore_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testpostgres"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// bounded is the tool whose max_running is rig.bound.
const bounded = "bounded"

func maxRunningBoundsOnlyItsTool(r *rig) {
	r.room.Store(10)
	r.bound.Store(1)
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		r.submit(id, plan{Tool: bounded})
	}
	a := r.next("a")
	r.wantNoRun()
	a.fail()
	r.next("b").end <- jobstore.Outcome{Verdict: jobstore.NotBegun}
	r.next("b") // It has kept its place.
	r.bound.Store(2)
	r.next("c")
	r.wantNoRun()
	r.bound.Store(0)
	r.next("")
	r.next("")
}

func callersTakeTurnsAtMaxRunning(r *rig) {
	r.room.Store(10)
	r.bound.Store(1)
	for _, id := range []string{"a1", "a2", "a3", "a4", "a5", "b1", "b2"} {
		r.submit(id, plan{Tool: bounded, Caller: id[:1]})
	}
	first := r.next("a1")
	r.wantNoRun()
	first.succeed("")
	for _, id := range []string{"a2", "a3", "b1", "a4", "b2", "a5"} {
		r.next(id).succeed("")
	}
	r.await("a5", jobwire.Done)
	db, schema := r.database()
	r.until("no rank is left", func() bool {
		var rows int
		return db.QueryRowContext(r.t.Context(), "SELECT count(*) FROM "+schema+"turn").Scan(&rows) == nil && rows == 0
	})
}

func maxRunningCountsALostRun(r *rig) {
	r.room.Store(10)
	r.bound.Store(1)
	r.submit("a", plan{Tool: bounded})
	r.submit("b", plan{Tool: bounded})
	r.next("a")
	r.reopen(func(*jobstore.Config) {})
	again := r.next("a")
	r.wantNoRun()
	again.succeed("")
	r.next("b")
}

func scheduleRunsOnRequest(r *rig) {
	for id, p := range map[string]plan{"every": {Every: hour, After: hour}, "cron": {Cron: "@hourly", After: 48 * hour}} {
		planned := r.submit(id, p).Due
		_, err := r.RunNow(r.t.Context(), id)
		r.wantReason(err, "")
		run := r.next(id)
		_, err = r.RunNow(r.t.Context(), id)
		r.wantReason(err, errdefs.Conflict)
		run.succeed("early")
		r.wantResult(id, "early")
		if due := r.await(id, jobwire.Queued).Due; due != planned {
			r.t.Errorf("%s has moved from %d to %d", id, planned, due)
		}
	}
	r.submit("once", plan{After: hour})
	_, err := r.RunNow(r.t.Context(), "once")
	r.wantReason(err, errdefs.Conflict)
	r.wantNoRun()
}

func manyJobsAreStoredUpToARefusal(r *rig) {
	r.submit("taken", plan{Every: hour, After: hour})
	jobs := []jobstore.New{newJob("a", plan{}), newJob("b", plan{}), newJob("taken", plan{}), newJob("c", plan{})}
	for range 2 { // The repeat finds the same jobs.
		if stored, err := r.SubmitMany(r.t.Context(), jobs); stored != 2 || err != nil {
			r.t.Errorf("%d are stored, %v", stored, err)
		}
	}
	_, err := r.SubmitMany(r.t.Context(), jobs[2:])
	r.wantReason(err, errdefs.Conflict)
	r.next("a").succeed("")
	r.next("b").succeed("")
	r.wantNoRun()
}

// workers stand for those of a cluster: a call outlives its node, and the node that rescues its job joins it.
type workers struct {
	mu            sync.Mutex // guards all below
	calls         map[string]chan struct{}
	running, peak int
}

func (w *workers) run(ctx context.Context, run jobstore.Run) jobstore.Outcome {
	ended := w.call(run)
	if ended == nil {
		return jobstore.Outcome{Verdict: jobstore.NotBegun}
	}
	select {
	case <-ended:
		return jobstore.Outcome{Result: []byte("done")}
	case <-ctx.Done():
		return jobstore.Outcome{Verdict: jobstore.Undecided}
	}
}

// call returns nil for a lost run whose call never began.
func (w *workers) call(run jobstore.Run) chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ended := w.calls[run.Job.Run]; ended != nil || !run.Lost.IsZero() {
		return ended
	}
	ended := make(chan struct{})
	w.calls[run.Job.Run] = ended
	w.running++
	w.peak = max(w.peak, w.running)
	length := 10 * time.Millisecond
	if len(w.calls)%100 == 0 { // It outlasts the restart of a node.
		length = time.Second
	}
	time.AfterFunc(length, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.running--
		close(ended)
	})
	return ended
}

func (w *workers) counts() (begun, peak int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.calls), w.peak
}

func TestMaxRunningHoldsOnThreeNodesThroughFaults(t *testing.T) {
	slow.System(t)
	t.Parallel()
	wantMaxRunningThroughFaults(t, testpostgres.Start(t), 3, 2000, 30)
}

func TestMaxRunningHoldsThroughRestarts(t *testing.T) {
	t.Parallel()
	wantMaxRunningThroughFaults(t, nil, 1, 90, 3)
}

func wantMaxRunningThroughFaults(t *testing.T, server *testpostgres.Server, nodeCount, jobs, faults int) {
	t.Helper()
	const most, seed = 3, 1
	w := &workers{calls: map[string]chan struct{}{}}
	nodes := make([]*rig, nodeCount)
	for i := range nodes {
		nodes[i] = newRig(t, server)
		nodes[i].room.Store(8)
		nodes[i].bound.Store(most)
		nodes[i].reopen(func(cfg *jobstore.Config) { cfg.Run, cfg.MaxJobs = w.run, int64(jobs) })
	}
	nodes[0].submitBounded(jobs)
	dice := rand.New(rand.NewPCG(seed, seed))
	for i := range faults {
		nodes[0].until("the limit lets further jobs begin", func() bool {
			begun, _ := w.counts()
			return begun >= (i+1)*jobs/(faults+1)
		})
		nodes[dice.IntN(nodeCount)].suffer(dice.IntN(6))
	}
	nodes[0].until("all jobs have ended", func() bool {
		s, err := nodes[0].Summary(t.Context())
		return err == nil && s.Queued+s.Running == 0
	})
	if begun, peak := w.counts(); begun != jobs || peak != most {
		t.Errorf("%d calls for %d jobs, and at most %d at once, want %d", begun, jobs, peak, most)
	}
}

func (r *rig) submitBounded(count int) {
	r.t.Helper()
	jobs := make([]jobstore.New, count)
	for i := range jobs {
		jobs[i] = newJob(fmt.Sprint("job", i), plan{Tool: bounded, Caller: fmt.Sprint("caller", i%7)})
	}
	if stored, err := r.SubmitMany(r.t.Context(), jobs); stored != count || err != nil {
		r.t.Fatalf("%d jobs are stored, %v", stored, err)
	}
}

// suffer has one of six faults happen. A node that stops leaves its runs undecided, as a crash does.
func (r *rig) suffer(fault int) {
	r.t.Helper()
	const longerThanALease = 4 * time.Second
	switch {
	case r.server != nil && fault == 0:
		r.wantReason(r.server.Crash(r.t.Context()), "")
		r.wantReason(r.server.Up(r.t.Context()), "")
	case r.server != nil && fault == 1:
		const others = "FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()"
		_, err := r.server.Query(r.t.Context(), "SELECT pg_terminate_backend(pid) "+others)
		r.wantReason(err, "")
	default:
		r.stop()
		if r.server != nil && fault == 2 {
			sleep.For(r.t.Context(), longerThanALease)
		}
		r.open()
	}
}
