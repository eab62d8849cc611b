//go:build unix

package sqlstore_test

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"os"
	"slices"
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

type plan = jobwire.Submission

const hour = 3600_000_000

func rules() map[string]func(*rig) {
	return map[string]func(*rig){
		"an id names one job":                     idNamesOneJob,
		"a replaced job ends its run first":       replacedJobEndsItsRunFirst,
		"a session's jobs start as they got due":  sessionKeepsItsOrder,
		"a refusal costs no attempt and no place": refusalCostsNothing,
		"max_running bounds only its tool":        maxRunningBoundsOnlyItsTool,
		"callers take turns at max_running":       callersTakeTurnsAtMaxRunning,
		"max_running counts a lost run":           maxRunningCountsALostRun,
		"a schedule runs on request":              scheduleRunsOnRequest,
		"many jobs are stored up to a refusal":    manyJobsAreStoredUpToARefusal,
		"callers take turns":                      callersTakeTurns,
		"an idempotent job is tried again":        idempotentJobIsTriedAgain,
		"a repeating job goes on until cancelled": repeatingJobGoesOn,
		"a cancelled job can be retried":          cancelledJobCanBeRetried,
		"a running job may start again":           runningJobCountsAsWaiting,
		"a lost run comes again with its name":    lostRunComesAgain,
		"a pause outlasts a restart":              pauseOutlastsARestart,
		"another registry's store is paused":      foreignStoreIsPaused,
		"quotas refuse and free":                  quotasRefuseAndFree,
		"a result too large to keep says so":      largeResultSaysSo,
		"pages have each job once":                pagesHaveEachJobOnce,
		"progress is shown":                       progressIsShown,
		"an unreadable job is kept and counted":   unreadableJobIsKept,
		"damaged arguments don't run":             damagedArgumentsDoNotRun,
		"a damaged result isn't served":           damagedResultIsNotServed,
		"a damaged row doesn't run":               damagedRowDoesNotRun,
		"a damaged finished row is counted":       damagedFinishedRowIsCountedOnceSeen,
		"a row without checksums runs":            rowWithoutChecksumsRuns,
		"a refused tool's jobs stand aside":       refusedJobsStandAside,
		"only an uncontested attempt is released": uncontestedAttemptIsReleased,
		"a crashing repetition skips runs":        crashingRepetitionSkipsRuns,
		"an early retry keeps the first run":      earlyRetryKeepsTheFirstRun,
		"a result with forms raises the format":   resultWithFormsRaisesTheFormat,
		"a later format is left alone":            laterFormatIsLeftAlone,
		"a record has each attempt":               recordHasEachAttempt,
		"a cancelled attempt counts":              cancelledAttemptCounts,
		"a record has both ends of long texts":    recordHasBothEndsOfLongTexts,
		"a total agrees with the list":            totalAgreesWithTheList,
		"a failed run is retried by itself":       failedRunIsRetriedBesideItsSchedule,
		"retried runs don't overlap":              retriedRunsDoNotOverlap,
		"failed runs outlast later runs":          failedRunsOutlastLaterRuns,
		"the last runs outlast their time":        lastRunsOutlastTheirTime,
		"a failed job outlasts its id":            failedJobOutlastsItsID,
		"old records give way to new jobs":        oldRecordsGiveWayToNewJobs,
		"filters find and change jobs":            filtersFindAndChangeJobs,
		"only ended jobs are deleted":             onlyEndedJobsAreDeleted,
		"a needed job goes only with its needer":  neededJobIsDeletedOnlyWithItsNeeder,
		"a job waits for those that it needs":     jobWaitsForThoseThatItNeeds,
		"needs bind to jobs and not to ids":       needsBindToJobsAndNotToIDs,
		"a needed result stays until it's read":   neededResultStaysUntilItIsRead,
		"a retried part holds its job back again": retriedPartHoldsItsJobBackAgain,
		"a schedule with another start is new":    scheduleWithAnotherStartIsReplaced,
		"large needed results come in pages":      largeNeededResultsComeInPages,
	}
}

func TestRulesHoldOnSQLite(t *testing.T) {
	t.Parallel()
	for name, rule := range rules() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rule(newRig(t, nil))
		})
	}
}

func TestRulesHoldOnPostgreSQL(t *testing.T) {
	slow.System(t)
	t.Parallel()
	for name, rule := range rules() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rule(newRig(t, testpostgres.Start(t)))
		})
	}
}

func idNamesOneJob(r *rig) {
	first := r.submit("a", plan{After: hour})
	if again := r.submit("a", plan{}); again.Due != first.Due {
		r.t.Errorf("the repeat is due at %d, and the job at %d", again.Due, first.Due)
	}
	other := newJob("a", plan{})
	other.Digest++
	_, err := r.Submit(r.t.Context(), other)
	r.wantReason(err, errdefs.Conflict)
	_, err = r.Submit(r.t.Context(), newJob("a", plan{Every: hour}))
	r.wantReason(err, errdefs.Conflict)
	_, err = r.Submit(r.t.Context(), newJob("a\x00", plan{}))
	r.wantReason(err, errdefs.InvalidArguments)
	r.wantError("a\x00\xff", errdefs.CallNotFound)

	r.submit("a", plan{Replace: true, Nonce: "n"})
	r.next("a").succeed("new")
	r.wantResult("a", "new")
	for _, repeat := range []plan{{}, {Replace: true, Nonce: "n"}} {
		if again := r.submit("a", repeat); again.State != jobwire.Done {
			r.t.Errorf("a repeat of the ended job is %s", again.State)
		}
	}
}

func replacedJobEndsItsRunFirst(r *rig) {
	r.room.Store(3)
	r.submit("a", plan{Every: 1_000_000})
	old := r.next("a")
	r.submit("a", plan{Replace: true})
	r.submit("a", plan{Replace: true})
	r.wantNoRun()
	old.succeed("old")
	r.next("a").succeed("new")
	r.wantResult("a", "new")
	if s := r.summary(); s.Queued+s.Running != 0 {
		r.t.Errorf("%+v", s)
	}
}

func sessionKeepsItsOrder(r *rig) {
	r.room.Store(8)
	r.submit("later", plan{Session: "s", After: hour})
	r.submit("0", plan{Session: "s"})
	run := r.next("0")
	r.submit("last", plan{Session: "s", At: r.submit("cancelled", plan{Session: "s", After: hour}).Due - hour + 3_000_000})
	const jobs = 20
	for i := 1; i <= jobs; i++ {
		r.submit(fmt.Sprint(i), plan{Session: "s", Caller: fmt.Sprint("caller", i%3)})
	}
	r.wantNoRun()
	for due := int64(0); run.Job.ID != "last"; run = r.next("") {
		if run.Job.Due < due {
			r.t.Errorf("job %s starts after one that was due later", run.Job.ID)
		}
		due = run.Job.Due
		run.fail()
	}
	n, err := r.CancelAll(r.t.Context(), jobstore.Filter{Session: "s"}, errdefs.New(errdefs.Cancelled, "closed"))
	<-run.Stop.Done()
	if n < 3 || err != nil {
		r.t.Errorf("%d jobs were cancelled, %v", n, err)
	}
	r.wantError("later", errdefs.Cancelled)
}

func refusalCostsNothing(r *rig) {
	r.submit("a", plan{Session: "s"})
	r.submit("b", plan{Session: "s"})
	first := r.next("a")
	first.end <- jobstore.Outcome{Verdict: jobstore.NotBegun, Err: errdefs.New(errdefs.QueueTimeout, "busy")}
	again := r.next("a")
	if again.Job.Run != first.Job.Run || again.Job.Attempt != 0 || again.Job.Error.Reason != "queue_timeout" || string(again.Call) != "call of a" {
		r.t.Errorf("after %+v comes %+v", first.Run, again.Run)
	}
	again.succeed("")
	r.next("b").succeed("after a")
	r.wantResult("b", "after a")
}

func callersTakeTurns(r *rig) {
	r.room.Store(0)
	for id := range strings.FieldsSeq("a1 a2 a3 a4 a5 b1 b2 c1") {
		r.submit(id, plan{Caller: id[:1], Session: "session of " + id})
	}
	r.room.Store(1)
	for id := range strings.FieldsSeq("a1 b1 c1 a2 b2 a3 a4 a5") {
		r.next(id).succeed("")
	}
}

func idempotentJobIsTriedAgain(r *rig) {
	r.submit("once", plan{})
	r.next("once").fail()
	r.wantError("once", errdefs.PythonException)

	r.submit("a", plan{Idempotent: true, Attempts: 2})
	first := r.next("a")
	first.fail()
	second := r.next("a")
	if second.Job.Run == first.Job.Run || second.began.Sub(first.began) < time.Second {
		r.t.Errorf("attempt %s follows %s after %s", second.Job.Run, first.Job.Run, second.began.Sub(first.began))
	}
	second.fail()
	if job := r.await("a", jobwire.Failed); job.Attempt != 2 {
		r.t.Errorf("%+v", job)
	}
}

func repeatingJobGoesOn(r *rig) {
	r.room.Store(2)
	first := r.submit("a", plan{Every: 1_000_000})
	r.next("a").fail()
	r.next("a").succeed("second")
	run := r.next("a")
	r.wantResult("a", "second")
	if (run.Job.Due-first.Due)%1_000_000 != 0 {
		r.t.Errorf("the third run is due %d µs after the first", run.Job.Due-first.Due)
	}
	if job, err := r.Cancel(r.t.Context(), "a"); !job.IsStopping || err != nil {
		r.t.Errorf("%+v, %v", job, err)
	}
	<-run.Stop.Done()
	run.succeed("third")
	r.await("a", jobwire.Cancelled)
}

func cancelledJobCanBeRetried(r *rig) {
	r.submit("a", plan{After: hour})
	_, err := r.Retry(r.t.Context(), "a")
	r.wantReason(err, errdefs.Conflict)
	if job, err := r.Cancel(r.t.Context(), "a"); job.State != jobwire.Cancelled || err != nil {
		r.t.Errorf("%+v, %v", job, err)
	}
	r.wantError("a", errdefs.Cancelled)
	if _, err := r.Retry(r.t.Context(), "a"); err != nil {
		r.t.Fatal(err)
	}
	r.next("a").succeed("retried")
	r.wantResult("a", "retried")
}

func runningJobCountsAsWaiting(r *rig) {
	wantWaiting := func(want int) {
		r.t.Helper()
		count := 0
		err := r.EachWaiting(r.t.Context(), jobstore.Filter{}, func(jobwire.Job, []byte) bool { count++; return true })
		if count != want || err != nil {
			r.t.Errorf("%d jobs may start a call, %v; want %d", count, err, want)
		}
	}
	r.submit("a", plan{Idempotent: true})
	run := r.next("a")
	wantWaiting(1)
	if _, err := r.Cancel(r.t.Context(), "a"); err != nil {
		r.t.Fatal(err)
	}
	wantWaiting(0)
	run.succeed("")
}

func lostRunComesAgain(r *rig) {
	r.submit("a", plan{Session: "s"})
	r.submit("b", plan{Session: "s"})
	first := r.next("a")
	var lost []time.Time
	for range 2 {
		r.reopen(func(*jobstore.Config) {})
		again := r.next("a")
		if lost = append(lost, again.Lost); again.Job.Run != first.Job.Run || first.began.Sub(again.Lost).Abs() > 5*time.Second {
			r.t.Errorf("%+v, after %+v at %s", again.Run, first.Run, first.began)
		}
		first.end = again.end
	}
	if !first.Lost.IsZero() || !lost[0].Equal(lost[1]) {
		r.t.Errorf("the times of loss are %v, then %v", first.Lost, lost)
	}
	first.succeed("joined")
	r.wantResult("a", "joined")
	r.next("b").succeed("")
}

func pauseOutlastsARestart(r *rig) {
	if err := r.SetPaused(r.t.Context(), true); err != nil {
		r.t.Fatal(err)
	}
	job := r.submit("a", plan{})
	r.reopen(func(*jobstore.Config) {})
	r.submit("b", plan{})
	if s := r.summary(); s.Paused == "" || s.Queued != 2 || s.OldestDue != job.Due {
		r.t.Errorf("%+v", s)
	}
	if err := r.SetPaused(r.t.Context(), false); err != nil {
		r.t.Fatal(err)
	}
	r.next("a").succeed("")
}

func foreignStoreIsPaused(r *rig) {
	r.submit("a", plan{})
	r.next("a")
	r.stop()
	r.cfg.Owner = "restored"
	if r.server != nil { // The first cluster's heartbeat is recent.
		r.until("the first cluster is gone", func() bool {
			store, err := r.driver.Open(r.t.Context(), r.cfg)
			if err == nil {
				store.Run(ended(r.t))
			}
			return errdefs.ReasonOf(err) != errdefs.InvalidConfig
		})
	}
	r.open()
	if run := r.next("a"); time.Since(run.Lost) < 24*time.Hour || !strings.Contains(r.summary().Paused, "restore") {
		r.t.Errorf("lost at %s, and %+v", run.Lost, r.summary())
	}
}

func quotasRefuseAndFree(r *rig) {
	r.reopen(func(cfg *jobstore.Config) { cfg.MaxJobs, cfg.MaxBytes, cfg.TTL = 1, 10_000, time.Second })
	r.submit("a", plan{Caller: "ann", After: hour})
	_, err := r.Submit(r.t.Context(), newJob("b", plan{Caller: "ann"}))
	r.wantReason(err, errdefs.RateLimited)
	r.wantError("b", errdefs.CallNotFound)
	large := newJob("c", plan{Caller: "bob"})
	large.Call = make([]byte, 10_000)
	_, err = r.Submit(r.t.Context(), large)
	r.wantReason(err, errdefs.RateLimited)

	r.submit("a", plan{Caller: "ann", Replace: true})
	r.next("a").succeed("")
	r.until("the ended job is gone", func() bool { return r.summary() == jobwire.Summary{} })
	r.wantError("a", errdefs.CallNotFound)
}

func largeResultSaysSo(r *rig) {
	r.submit("fits", plan{})
	r.next("fits").succeed(strings.Repeat("x", jobwire.MaxValue))
	if got, err := r.outcome("fits"); len(got) != jobwire.MaxValue {
		r.t.Errorf("%d bytes, %v", len(got), err)
	}
	r.submit("a", plan{Idempotent: true})
	r.next("a").succeed(strings.Repeat("x", jobwire.MaxValue+1))
	r.wantError("a", errdefs.PayloadTooLarge)
}

func pagesHaveEachJobOnce(r *rig) {
	for id := range strings.FieldsSeq("e1 e2 e3") {
		r.submit(id, plan{Caller: "ann"})
		if run := r.next(id); id == "e2" {
			run.fail()
		} else {
			run.succeed("")
		}
	}
	r.submit("r", plan{Caller: "bob"})
	r.next("r")
	r.submit("q2", plan{Caller: "ann", After: hour, Session: "s"})
	r.submit("q1", plan{Caller: "bob"})
	for want, filter := range map[string]jobstore.Filter{
		"r q1 q2 e3 e2 e1": {}, "q2 e3 e2 e1": {Owner: "ann"}, "e3 e1": {State: jobwire.Done}, "q2": {Session: "s"}, "": {Session: "s", Owner: "bob"},
	} {
		var ids []string
		for page := (jobwire.Page{}); ; {
			var err error
			if page, err = r.List(r.t.Context(), filter, page.Next, 2); err != nil {
				r.t.Fatal(err)
			}
			for _, j := range page.Jobs {
				ids = append(ids, j.ID)
			}
			if page.Next == "" {
				break
			}
		}
		if !slices.Equal(ids, strings.Fields(want)) {
			r.t.Errorf("%+v lists %v, want %s", filter, ids, want)
		}
	}
}

func progressIsShown(r *rig) {
	r.submit("a", plan{})
	run := r.next("a")
	run.Report(jobwire.Progress{Done: 3, Total: math.Inf(1), Message: "page 3"})
	end := sync.OnceFunc(func() { run.succeed("") })
	_, err := r.Await(r.t.Context(), "a", func(job jobwire.Job) error {
		if job.Progress == nil {
			return nil
		}
		if *job.Progress != (jobwire.Progress{Done: 3, Message: "page 3"}) {
			r.t.Errorf("%+v", job.Progress)
		}
		end()
		return nil
	})
	if job := r.await("a", jobwire.Done); job.Progress != nil || err != nil {
		r.t.Errorf("%+v, %v", job, err)
	}
}

func unreadableJobIsKept(r *rig) {
	r.room.Store(0)
	r.submit("bad", plan{Session: "s"})
	r.submit("good", plan{Session: "s"})
	db, prefix := r.database()
	r.exec(db, "UPDATE "+prefix+"job SET detail = 'no JSON' || detail WHERE id = 'bad'")
	want := int64(1)
	if r.server != nil {
		r.exec(db, "INSERT INTO "+prefix+"inbox (id, record) VALUES ('later', 'no JSON')")
		want++
	}
	r.room.Store(1)
	r.next("good").succeed("")
	r.until("the rows are counted", func() bool { return r.Census().Unreadable == want })
	r.wantNoRun()
	var detail string
	if err := db.QueryRowContext(r.t.Context(), "SELECT detail FROM "+prefix+"job WHERE id = 'bad'").Scan(&detail); !strings.HasPrefix(detail, "no JSON{") || r.summary().Queued != 0 {
		r.t.Errorf("the row has %q, %v; %+v", detail, err, r.summary())
	}
	r.wantError("bad", errdefs.Internal)
	r.exec(db, "UPDATE "+prefix+"job SET detail = substr(detail, 8) WHERE id = 'bad'")
	r.reopen(func(*jobstore.Config) {})
	r.next("bad").succeed("mended")
	r.wantResult("bad", "mended")
}

func refusedJobsStandAside(r *rig) {
	const backlog = 600
	r.refused.Store(new("gone"))
	var submitting sync.WaitGroup
	for i := range backlog {
		submitting.Go(func() { r.submit(fmt.Sprint(i), plan{Tool: "gone"}) })
	}
	submitting.Wait()
	r.submit("other caller", plan{Tool: "gone", Caller: "bob"})
	r.submit("first of session", plan{Tool: "gone", Session: "s"})
	r.submit("second of session", plan{Session: "s"})
	r.wantNoRun()
	if job := r.await("7", jobwire.Queued); job.Error == nil || job.Error.Reason != "tool_not_found" || job.Attempt != 0 || r.summary().OldestDue == 0 {
		r.t.Errorf("a job that waits is %+v; %+v", job, r.summary())
	}
	r.refused.Store(nil)
	var order []string
	for range backlog + 3 {
		run := r.next("")
		order = append(order, run.Job.ID)
		run.succeed("")
	}
	if place := slices.Index(order, "other caller"); place > backlog/2 {
		r.t.Errorf("another caller's job has waited for %d", place)
	}
	if slices.Index(order, "second of session") < slices.Index(order, "first of session") {
		r.t.Error("a job has overtaken one of its session that stood aside")
	}
}

func uncontestedAttemptIsReleased(r *rig) {
	r.submit("lost", plan{})
	r.next("lost").end <- jobstore.Outcome{Verdict: jobstore.Undecided}
	r.next("lost").end <- jobstore.Outcome{Verdict: jobstore.NotBegun}
	contested := r.next("lost")
	contested.succeed("")
	r.await("lost", jobwire.Done)
	r.submit("plain", plan{})
	plain := r.next("plain")
	plain.succeed("")
	r.until("the attempt is released", func() bool {
		_, isReleased := r.released.Load(plain.Job.Run)
		return isReleased
	})
	r.stop()
	if _, isReleased := r.released.Load(contested.Job.Run); isReleased {
		r.t.Error("a node that was taken for lost could run the attempt again")
	}
}

func crashingRepetitionSkipsRuns(r *rig) {
	r.submit("a", plan{Every: 1_000_000})
	var last heldRun
	for range 2 {
		last = r.next("a")
		last.end <- jobstore.Outcome{Err: errdefs.New(errdefs.WorkerCrashed, "SIGSEGV")}
	}
	if pause := jobwire.Time(r.await("a", jobwire.Queued).Due).Sub(last.began); pause < 4*time.Second {
		r.t.Errorf("the third run is due %s after the second", pause)
	}
}

func earlyRetryKeepsTheFirstRun(r *rig) {
	first := r.submit("a", plan{After: hour / 2, Every: hour})
	for _, act := range []func(context.Context, string) (jobwire.Job, error){r.Cancel, r.Retry} {
		if _, err := act(r.t.Context(), "a"); err != nil {
			r.t.Fatal(err)
		}
	}
	r.next("a").succeed("")
	if next := r.await("a", jobwire.Queued); next.Due != first.Due {
		r.t.Errorf("the next run is due at %d, want %d", next.Due, first.Due)
	}
}

func (r *rig) exec(db *sql.DB, statements ...string) {
	r.t.Helper()
	for _, statement := range statements {
		if _, err := db.ExecContext(r.t.Context(), statement); err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestSQLiteGivesItsRoomBack(t *testing.T) {
	t.Parallel()
	r := newRig(t, nil)
	r.reopen(func(cfg *jobstore.Config) { cfg.TTL = time.Millisecond })
	r.room.Store(0)
	for _, id := range []string{"a", "b"} {
		large := newJob(id, plan{})
		large.Call = make([]byte, 6<<20)
		if _, err := r.Submit(t.Context(), large); err != nil {
			t.Fatal(err)
		}
	}
	size := func() int64 {
		info, _ := os.Stat(r.cfg.Path)
		return info.Size()
	}
	if size() < 6<<20 {
		t.Fatalf("the file has %d bytes with the jobs", size())
	}
	r.room.Store(1)
	r.next("a").succeed("")
	r.next("b").succeed("")
	r.until("the file is small", func() bool { return size() < 1<<20 })
}

func resultWithFormsRaisesTheFormat(r *rig) {
	for i, result := range []string{"plain", "\xc9\x00\x00\x00\x02\x18\x91\x07"} {
		id := fmt.Sprint("job", i)
		r.submit(id, plan{})
		r.next(id).succeed(result)
		r.await(id, jobwire.Done)
		r.stop()
		db, prefix := r.database()
		var format int
		if err := db.QueryRowContext(r.t.Context(), fmt.Sprint("SELECT format FROM ", prefix, "store")).Scan(&format); err != nil || format != 2+i {
			r.t.Errorf("after the result %q the format is %d, %v", result, format, err)
		}
		r.open()
	}
}

func laterFormatIsLeftAlone(r *rig) {
	r.submit("a", plan{After: hour})
	r.stop()
	db, prefix := r.database()
	setFormat := func(n int) {
		if _, err := db.ExecContext(r.t.Context(), fmt.Sprint("UPDATE ", prefix, "store SET format = ", n)); err != nil {
			r.t.Fatal(err)
		}
	}
	setFormat(4)
	_, err := r.driver.Open(r.t.Context(), r.cfg)
	r.wantReason(err, errdefs.VersionMismatch)
	setFormat(2)
	r.open()
	r.await("a", jobwire.Queued)
}

func (r *rig) database() (db *sql.DB, prefix string) {
	r.t.Helper()
	driver, name, prefix := "sqlite", "file:"+strings.ReplaceAll(r.cfg.Path, "?", "%3F"), ""
	if r.server != nil {
		driver, name, prefix = "pgx", r.cfg.URL, "snakepit_jobs."
	}
	db, err := sql.Open(driver, name)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = db.Close() })
	if r.server != nil {
		db.SetMaxIdleConns(0) // A test may ask for more handles than the server has connections.
	}
	return db, prefix
}

func TestOutcomeOutlastsACrashOfTheDatabase(t *testing.T) {
	slow.System(t)
	t.Parallel()
	r := newRig(t, testpostgres.Start(t))
	r.submit("a", plan{})
	run := r.next("a")
	if err := r.server.Crash(t.Context()); err != nil {
		t.Fatal(err)
	}
	run.succeed("kept")
	_, err := r.Submit(t.Context(), newJob("b", plan{}))
	r.wantReason(err, errdefs.HostUnreachable)
	r.until("the trouble is known", func() bool { return r.Census().Trouble != nil })
	if err := r.server.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.await("a", jobwire.Done)
	r.wantResult("a", "kept")
	r.until("the trouble is over", func() bool { return r.Census().Trouble == nil })
	r.wantNoRun()
}

func TestNodesShareTheJobsAndTheirCancels(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server := testpostgres.Start(t)
	one, other := newRig(t, server), newRig(t, server)
	one.room.Store(0)
	one.submit("a", plan{})
	run := other.next("a")
	if _, err := one.Cancel(t.Context(), "a"); err != nil {
		t.Fatal(err)
	}
	<-run.Stop.Done()
	other.stop()
	rescued := one.next("a")
	<-rescued.Stop.Done()
	rescued.end <- jobstore.Outcome{Verdict: jobstore.NotBegun}
	one.wantError("a", errdefs.Cancelled)
}

func TestOutcomeOfANodeThatWasTakenForLostCounts(t *testing.T) {
	slow.System(t)
	t.Parallel()
	server := testpostgres.Start(t)
	first, second := newRig(t, server), newRig(t, server)
	second.room.Store(0)
	first.submit("a", plan{})
	run := first.next("a")
	db, _ := first.database()
	if err := first.SetPaused(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), "UPDATE snakepit_jobs.job SET taken = taken + 1"); err != nil { // Now no node holds the job's run.
		t.Fatal(err)
	}
	var rescued heldRun
	select {
	case rescued = <-first.runs:
	case rescued = <-second.runs:
	}
	rescued.end <- jobstore.Outcome{Verdict: jobstore.NotBegun}
	second.await("a", jobwire.Queued)
	run.succeed("late")
	second.wantResult("a", "late")
}
