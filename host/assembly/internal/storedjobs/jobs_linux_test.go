package storedjobs_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/internal/testissuer"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestBadInputIsRefusedAndMakesNoStore(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	shared, _, err := values.Share(values.Array{DType: "|u1", Shape: []int{0}}, func([]byte) (*os.File, error) { return os.Stdin, nil })
	r.must(err)
	for _, c := range []struct {
		tool   string
		in     args
		option snakepit.CallOption
		reason errdefs.Reason
		text   string
	}{
		{"worky", nil, snakepit.Pool(""), errdefs.ToolNotFound, "work"},
		{snakepit.ResultTool, nil, snakepit.Pool(""), errdefs.InvalidToolName, "no job"},
		{"total", nil, snakepit.Pool(""), errdefs.InvalidArguments, "chunks aren't stored"},
		{"total", nil, snakepit.InputOf(1), errdefs.InvalidArguments, "chunks aren't stored"},
		{"who", args{"anything": []any{1, shared}}, snakepit.Pool(""), errdefs.InvalidArguments, "Put"},
		{"who", args{"anything": make([]byte, 16<<20)}, snakepit.Pool(""), errdefs.PayloadTooLarge, "bytes"},
		{"who", nil, snakepit.CallID(".."), errdefs.InvalidArguments, "address"},
	} {
		_, err := snakepit.Submit(t.Context(), r, c.tool, c.in, snakepit.Plan{}, c.option)
		r.wantError(err, c.reason, c.text)
	}
	_, err = snakepit.Submit(t.Context(), r, "who", nil, snakepit.Plan{Cron: "often"})
	r.wantError(err, errdefs.InvalidArguments, "cron")
	_, err = snakepit.FindJob(t.Context(), r, "a")
	r.wantError(err, errdefs.CallNotFound, "")
	r.wantError(snakepit.Result(t.Context(), r, "a", nil), errdefs.CallNotFound, "result_ttl")
	if _, err := os.Stat(filepath.Join(r.cfg.DataDir, filepath.Dir(jobstore.File))); r.ids(r) != "" || err == nil {
		t.Error("the host has a store")
	}
}

func TestHostWithoutAStoreNamesWhatItLacks(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*rig){
		"data_dir":     func(r *rig) { r.cfg.DataDir = "" },
		"Config.Jobs":  func(r *rig) { r.cfg.Jobs = nil },
		"job_database": func(r *rig) { r.cfg.Set = append(r.cfg.Set, "job_database=postgres://127.0.0.1:1/none") },
	} {
		r := newRig(t, "pool_size=1")
		change(r)
		_, err := snakepit.Submit(t.Context(), r.start(), "who", nil, snakepit.Plan{})
		r.wantError(err, errdefs.InvalidConfig, want)
	}
}

func TestJobsLeaveHalfOfTheSlotsToCallers(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	c := r.dial(r.Socket())
	first, second := r.work("a"), r.work("b")
	r.until("a shows its progress", func() bool { return first.Refresh(t.Context()) == nil && first.Progress != nil })
	r.must(c.Call(t.Context(), "who", nil, nil))
	if r.must(second.Refresh(t.Context())); second.State != snakepit.JobQueued || r.runsOf("b") > 0 {
		t.Errorf("the second job is %s", second.State)
	}

	r.must(first.Cancel(t.Context()))
	r.wantError(first.Result(t.Context(), nil), errdefs.Cancelled, "the job was cancelled")
	r.must(snakepit.Result(t.Context(), c, "b", nil, snakepit.OnProgress(func(snakepit.Progress) { r.finish("b") })))

	var chunks []int
	if r.must(r.submit(c, "count", args{"to": 3}, snakepit.Plan{}).Result(t.Context(), &chunks)); !slices.Equal(chunks, []int{0, 1, 2}) {
		t.Errorf("the generator gives %v", chunks)
	}
	late := r.submit(c, "work", args{"name": "late"}, snakepit.Plan{Timeout: 200 * time.Millisecond})
	r.wantError(late.Result(t.Context(), nil), errdefs.Deadline, "plan")
}

func TestJobThatWaitsForItsSessionKeepsNoOtherStopWaiting(t *testing.T) {
	t.Parallel()
	r := newRig(t, "queue_timeout=1h").start()
	called := make(chan error)
	go func() { called <- r.Call(t.Context(), "work", args{"name": "call"}, nil, snakepit.Session("s")) }()
	r.awaitRun("call")
	r.submit(r, "add", args{"item": "replaced"}, snakepit.Plan{}, snakepit.Session("s"), snakepit.CallID("x"))
	r.wantText(r.submit(r, "who", nil, snakepit.Plan{}), "")
	blocked := r.submit(r, "add", args{"item": "a"}, snakepit.Plan{Replace: true}, snakepit.Session("s"), snakepit.CallID("x"))
	r.finish("call")
	r.must(<-called)
	r.wantText(blocked, "a")
}

func TestLongJobsBehindQuickOnesStayWithinTheShare(t *testing.T) {
	t.Parallel()
	r := newRig(t, "env.WITH_BATCH=1").start() // Its slots don't count.
	due, ids := snakepit.Plan{At: time.Now().Add(2 * time.Second)}, strings.Split("abcdefgh", "")
	for range 200 {
		r.submit(r, "who", nil, due)
	}
	for _, id := range ids {
		r.submit(r, "work", args{"name": id}, due, snakepit.CallID(id))
	}
	r.until("the jobs that were taken ahead are back", func() bool {
		runs, running := 0, 0
		for _, id := range ids {
			runs += r.runsOf(id)
		}
		for range snakepit.Jobs(t.Context(), r, snakepit.JobFilter{State: snakepit.JobRunning}) {
			running++
		}
		if runs > 1 {
			t.Fatalf("%d jobs run on two slots", runs)
		}
		return runs == 1 && running == 1
	})
	r.finish(ids...)
	for _, id := range ids {
		r.must(snakepit.Result(t.Context(), r, id, nil))
	}
}

func TestJobAndCallWithOneIDKeepTheirOwnResults(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	r.must(r.Call(t.Context(), "add", args{"item": "call"}, nil, snakepit.Session("s"), snakepit.CallID("x")))
	r.wantText(r.submit(r, "add", args{"item": "job"}, snakepit.Plan{}, snakepit.Session("t"), snakepit.CallID("x")), "job")
	var got string
	if r.must(snakepit.Result(t.Context(), r, "x", &got)); got != "call" {
		t.Errorf("the id gives %q", got)
	}
}

func TestNextHostJoinsARunningJob(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	r.work("a", snakepit.Session("s"))
	r.work("b", snakepit.Session("s"))
	r.awaitRun("a")
	r.must(r.Detach())
	r.start().finish("a", "b")
	for _, id := range []string{"a", "b"} {
		if r.must(snakepit.Result(t.Context(), r, id, nil)); r.runsOf(id) != 1 {
			t.Errorf("job %s has run %d times", id, r.runsOf(id))
		}
	}
}

func TestHostThatStopsAtOnceKeepsTheOutcomesOfTheLastHostsJobs(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	r.work("a")
	r.awaitRun("a")
	r.must(r.Detach())
	r.finish("a")
	r.must(r.start().Close())
	r.must(snakepit.Result(t.Context(), r.start(), "a", nil))
}

func TestJobThatAStopCutsShortRunsAgainOnlyIfItIsIdempotent(t *testing.T) {
	t.Parallel()
	r := newRig(t, "shutdown_timeout=100ms", "job_share=1").start()
	r.work("once")
	r.work("again", snakepit.Idempotent())
	r.awaitRun("once")
	r.awaitRun("again")
	waiting, waited := r.work("waiting"), make(chan error)
	go func() { waited <- waiting.Result(t.Context(), nil) }()
	r.must(r.Close())
	r.wantError(<-waited, errdefs.Draining, "")

	r.start().finish("once", "again", "waiting")
	r.wantError(snakepit.Result(t.Context(), r, "once", nil), errdefs.OutcomeUnknown, "may have run")
	r.must(snakepit.Result(t.Context(), r, "again", nil))
	r.must(snakepit.Result(t.Context(), r, "waiting", nil))
	if got := []int{r.runsOf("once"), r.runsOf("again"), r.runsOf("waiting")}; !slices.Equal(got, []int{1, 2, 1}) {
		t.Errorf("the jobs have run %v times", got)
	}
}

func TestStopServesUntilTheJobsHaveEndedThatItWouldFail(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=4").start()
	r.work("once")
	r.work("again", snakepit.Idempotent())
	r.awaitRun("once")
	r.awaitRun("again")
	r.work("waiting")
	closed := make(chan error)
	go func() { closed <- r.Close() }()
	r.until("the status names the job", func() bool { return strings.Contains(strings.Join(r.Warnings(), "\n"), `after 15m0s: "once";`) })
	r.finish("again")
	r.must(snakepit.Result(t.Context(), r, "again", nil))
	r.must(r.Call(t.Context(), "who", nil, nil))
	r.work("late")
	r.finish("once")
	r.must(<-closed)
	if got := r.runsOf("waiting") + r.runsOf("late"); got != 0 {
		t.Errorf("the stopping host has begun %d jobs", got)
	}

	r.start().finish("waiting", "late")
	for _, id := range []string{"once", "waiting", "late"} {
		if err := snakepit.Result(t.Context(), r, id, nil); err != nil || r.runsOf(id) != 1 {
			t.Errorf("%s has run %d times, and gives %v", id, r.runsOf(id), err)
		}
	}
}

func TestWaitOfAStopForAJobEndsWithItsContext(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	r.work("once")
	r.awaitRun("once")
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- r.Shutdown(ctx) }()
	r.until("the stop waits", func() bool { return len(r.Warnings()) > 0 })
	cancel()
	<-ended
	if err := snakepit.Result(t.Context(), r.start(), "once", nil); err == nil || !errdefs.Of(err).MayHaveRun || r.runsOf("once") != 1 {
		t.Errorf("the job has run %d times, and gives %v", r.runsOf("once"), err)
	}
}

func TestLostJobDoesNotRunAgainAfterItsIDIsForgotten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRig(t, "shutdown_timeout=100ms", "result_ttl=1s").start()
	r.work("a")
	r.awaitRun("a")
	r.must(r.Close())
	r.cfg.Jobs = nil // As after a roll-back, a host runs that doesn't know the store.
	if warnings := r.start().Warnings(); len(warnings) != 1 || !strings.Contains(warnings[0], jobstore.File) {
		t.Errorf("the warnings are %q", warnings)
	}
	<-time.After(3 * time.Second)
	r.must(r.Close())
	r.cfg.Jobs = newRig(t).cfg.Jobs
	r.start().finish("a")
	if r.wantError(snakepit.Result(t.Context(), r, "a", nil), errdefs.OutcomeUnknown, ""); r.runsOf("a") != 1 {
		t.Errorf("the job has run %d times", r.runsOf("a"))
	}
}

func TestStatusNamesAMissingPoolThatJobsWaitFor(t *testing.T) {
	t.Parallel()
	r := newRig(t, "pool_size=1").start()
	r.must(r.Call(t.Context(), jobwire.Tool, jobwire.Request{Op: jobwire.Pause}, nil))
	r.work("a")
	r.must(r.Close())
	r.cfg.Adapter, r.cfg.Pools = "", []assembly.Pool{{Name: "renamed", Adapter: r.cfg.Adapter}}
	r.start()
	r.until("a warning", func() bool { return strings.Contains(strings.Join(r.Warnings(), " "), "wait for the pool default") })
}

func TestJobsBelongToTheirSession(t *testing.T) {
	t.Parallel()
	r := newRig(t, "session_ttl=1h").start()
	s := snakepit.Session("s")
	later := r.submit(r, "add", args{"item": "?"}, snakepit.Plan{After: time.Minute}, s)
	var last *snakepit.Job
	for item := range strings.SplitSeq("abcdefghij", "") {
		last = r.submit(r, "add", args{"item": item}, snakepit.Plan{}, s)
	}
	r.wantText(last, "abcdefghij")
	for _, plan := range []snakepit.Plan{{After: 2 * time.Hour}, {Cron: "@daily"}} {
		_, err := snakepit.Submit(t.Context(), r, "who", nil, plan, s)
		r.wantError(err, errdefs.InvalidArguments, "session_ttl")
	}

	bound := r.submit(r, "add", args{"item": "!"}, snakepit.Plan{After: time.Minute}, s)
	r.must(r.CloseSession(t.Context(), "s"))
	err := later.Result(t.Context(), nil)
	if r.wantError(err, errdefs.Cancelled, "session was closed"); errdefs.MayHaveRun(err) {
		t.Error("a job that never began may have run")
	}
	r.must(r.Call(t.Context(), "add", args{"item": "new"}, nil, s))
	r.must(bound.Retry(t.Context()))
	r.wantError(bound.Result(t.Context(), nil), errdefs.SessionNotFound, "a later one")
}

func TestStopWaitsForItsHostTool(t *testing.T) {
	t.Parallel()
	r := newRig(t).start()
	offer := func() {
		r.must(snakepit.Handle(t.Context(), r, "mail", func(context.Context, struct{}) (string, error) { return "sent", nil }))
	}
	offer()
	r.wantError(r.Call(t.Context(), "nudge", args{"name": "mail"}, nil), errdefs.ToolNotFound, "mail")
	job := r.submit(r, "mail", nil, snakepit.Plan{After: time.Second})
	r.must(r.Withdraw(t.Context(), "mail"))
	r.until("the job was refused", func() bool {
		return job.Refresh(t.Context()) == nil && (job.Err != nil || job.State == snakepit.JobDone)
	})
	asking := r.submit(r, "notify", nil, snakepit.Plan{})
	r.awaitRun("notify")
	offer()
	r.wantText(job, "sent")
	r.wantText(asking, "sent")
}

func TestSessionOutlivesItsTTLWhileItsJobIsDue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRig(t, "session_ttl=2s").start()
	r.work("backlog")
	r.awaitRun("backlog")
	r.must(r.Call(t.Context(), "add", args{"item": "a"}, nil, snakepit.Session("s")))
	job := r.submit(r, "add", args{"item": "b"}, snakepit.Plan{}, snakepit.Session("s"))
	r.must(r.Call(t.Context(), "add", args{"item": "a"}, nil, snakepit.Session("without a job")))
	r.until("the other session has expired", func() bool {
		_, err := r.SessionDetails(t.Context(), "without a job")
		return err != nil
	})
	r.finish("backlog")
	r.wantText(job, "ab")
}

func TestPoolThatIsAllForJobsGrowsWithThem(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRig(t, "pool_size=1", "max_size=3", "job_share=1").start()
	for _, id := range []string{"a", "b", "c"} {
		r.work(id)
		r.awaitRun(id)
	}
	if jobs := r.Status().Jobs; jobs != 3 {
		t.Errorf("%d jobs need the host", jobs)
	}
}

func TestOperatorCancelsTheJobsOfAJWTsSubject(t *testing.T) {
	t.Parallel()
	issuer := testissuer.Start(t)
	r := newRig(t, append(issuer.Knobs(), "http_listen=0")...).start()
	ann := r.dial(strings.TrimPrefix(r.URL(), "http://"), client.WithToken(issuer.JWT("auth0|ann", nil)))
	job := r.submit(ann, "who", nil, snakepit.Plan{After: time.Hour})
	var id string
	r.must(ann.Call(t.Context(), "nudge", nil, &id))
	r.must(snakepit.Result(t.Context(), ann, id, nil))
	cancelAll := jobwire.Request{Op: jobwire.CancelAll, Caller: "auth0|ann"}
	bob := r.dial(strings.TrimPrefix(r.URL(), "http://"), client.WithToken(issuer.JWT("bob", nil)))
	if n, err := snakepit.CancelJobs(t.Context(), bob, snakepit.JobFilter{Caller: "auth0|ann"}); n != 0 || err != nil {
		t.Errorf("another caller has cancelled %d, %v", n, err)
	}
	r.must(r.Call(t.Context(), jobwire.Tool, cancelAll, nil))
	r.wantError(job.Result(t.Context(), nil), errdefs.Cancelled, "operator")
}

func TestJobRunsAsItsCallerWhoAloneSeesIt(t *testing.T) {
	t.Parallel()
	r := newRig(t, "http_listen=0").start()
	ann := r.dialAs(access.Token{Name: "ann", Role: access.Call, Tools: []string{"who", "nudge"}})
	bob := r.dialAs(access.Token{Name: "bob", Role: access.Call})
	r.wantText(r.submit(ann, "who", nil, snakepit.Plan{}, snakepit.CallID("x")), "ann")
	_, err := snakepit.Submit(t.Context(), ann, "environment", nil, snakepit.Plan{})
	r.wantError(err, errdefs.PermissionDenied, "narrowed")

	var id string
	r.must(ann.Call(t.Context(), "nudge", nil, &id, snakepit.Session("s")))
	nudge, err := snakepit.FindJob(t.Context(), ann, id)
	r.must(err)
	r.wantText(nudge, "ann")
	for _, id := range []string{"x", "ann/x", id} {
		_, err = snakepit.FindJob(t.Context(), bob, id)
		r.wantError(err, errdefs.CallNotFound, "")
		r.wantError(snakepit.Result(t.Context(), bob, id, nil), errdefs.CallNotFound, "")
	}
	if got := []string{r.ids(ann), r.ids(bob), r.ids(r)}; !slices.Equal(got, []string{"s/nudge x", "", "ann/s/nudge ann/x"}) {
		t.Errorf("the callers see %q", got)
	}
}

func TestToolOfANarrowedOperatorNamesOnlyItsOwnJobs(t *testing.T) {
	t.Parallel()
	r := newRig(t, "http_listen=0").start()
	narrowed := r.dialAs(access.Token{Name: "some", Role: access.Operate, Pools: []string{"default"}})
	r.must(narrowed.Call(t.Context(), "nudge", nil, nil))
	r.must(snakepit.Result(t.Context(), narrowed, "nudge", nil))
	if ids := r.ids(r); ids != "some/nudge" {
		t.Errorf("the jobs are %s", ids)
	}
}

func TestJobOfARevokedTokenFailsWhenItIsDue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRig(t, "http_listen=0").start()
	r.submit(r.dialAs(access.Token{Name: "ann", Role: access.Call}), "work", args{"name": "a"}, snakepit.Plan{After: 3 * time.Second, Every: time.Second}, snakepit.CallID("a"))
	r.must(access.Revoke(filepath.Join(r.cfg.DataDir, access.Folder), "ann"))
	r.wantError(snakepit.Result(t.Context(), r, "ann/a", nil), errdefs.Unauthenticated, "revoked")
	if job, err := snakepit.FindJob(t.Context(), r, "ann/a"); err != nil || job.State != snakepit.JobFailed || r.runsOf("a") > 0 {
		t.Errorf("%+v, %v", job, err)
	}
}

func TestWorkerWithASandboxCannotSubmit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRig(t, "sandbox=on", "pool_size=1").start()
	r.wantError(r.Call(t.Context(), "nudge", nil, nil), errdefs.PermissionDenied, "sandbox")
}
