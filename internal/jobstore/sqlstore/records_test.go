//go:build unix

package sqlstore_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (r *rig) listed(filter jobstore.Filter) (ids []string) {
	r.t.Helper()
	for cursor := ""; ; {
		page, err := r.List(r.t.Context(), filter, cursor, 2)
		if err != nil {
			r.t.Fatal(err)
		}
		for _, job := range page.Jobs {
			ids = append(ids, job.ID)
		}
		if cursor = page.Next; cursor == "" {
			return ids
		}
	}
}

func (r *rig) wantListed(filter jobstore.Filter, want string) {
	r.t.Helper()
	if got := strings.Join(r.listed(filter), " "); got != want {
		r.t.Errorf("%+v gives %q, want %q", filter, got, want)
	}
}

func (r *rig) record(id string) jobwire.Record {
	r.t.Helper()
	record, err := r.Read(r.t.Context(), id)
	if err != nil {
		r.t.Fatal(err)
	}
	return record
}

func (r *rig) retry(id string) {
	r.t.Helper()
	if _, err := r.Retry(r.t.Context(), id); err != nil {
		r.t.Fatal(err)
	}
}

func recordHasEachAttempt(r *rig) {
	r.submit("a", jobwire.Submission{Idempotent: true})
	busy := &errdefs.Error{Reason: errdefs.PythonException, Message: "busy", RetryAfter: time.Millisecond, Exception: &errdefs.Exception{Traceback: "line 8"}}
	r.next("a").end <- jobstore.Outcome{Err: busy, Node: "n1", Worker: "w1"}
	r.next("a").end <- jobstore.Outcome{Result: []byte("ok"), Worker: "w2"}
	r.await("a", jobwire.Done)
	got := r.record("a")
	if len(got.Attempts) != 2 || string(got.Args) != "call of a" || string(got.Result) != "ok" {
		r.t.Fatalf("%+v", got)
	}
	first, second := got.Attempts[0], got.Attempts[1]
	if first.Error.Message != "busy" || first.Traceback != "line 8" || first.Node != "n1" || second.Worker != "w2" || second.Error != nil || second.Began < first.Ended {
		r.t.Errorf("%+v", got.Attempts)
	}
	if isFinal, _ := r.failed.Load("a"); isFinal != false {
		r.t.Errorf("the failed attempt was reported with %v", isFinal)
	}
}

func recordHasBothEndsOfLongTexts(r *rig) {
	r.submit("a", jobwire.Submission{})
	text, traceback := strings.Repeat("x", 1300)+"cause", "first"+strings.Repeat("x", 1<<15)+"last"
	r.next("a").end <- jobstore.Outcome{Err: &errdefs.Error{Reason: errdefs.InvalidArguments, Message: text, Exception: &errdefs.Exception{Traceback: traceback}}}
	r.await("a", jobwire.Failed)
	got := r.record("a")
	kept := got.Attempts[0].Traceback
	if got.Job.Error.Message != text || !strings.HasPrefix(kept, "first") || !strings.HasSuffix(kept, "last") || len(kept) >= len(traceback) {
		r.t.Errorf("%+v", got)
	}
}

func cancelledAttemptCounts(r *rig) {
	r.submit("a", jobwire.Submission{})
	run := r.next("a")
	if _, err := r.Cancel(r.t.Context(), "a"); err != nil {
		r.t.Fatal(err)
	}
	<-run.Stop.Done()
	run.end <- jobstore.Outcome{Verdict: jobstore.Rejected, Err: errdefs.New(errdefs.Cancelled, "stopped")}
	r.await("a", jobwire.Cancelled)
	if got := r.record("a"); got.Job.Attempt != 1 || len(got.Attempts) != 1 || got.Attempts[0].Call != run.Job.Run {
		r.t.Errorf("%+v", got)
	}
}

func failedRunIsRetriedBesideItsSchedule(r *rig) {
	nightly := jobwire.Submission{Every: time.Hour.Microseconds(), Replace: true}
	r.submit("nightly", nightly)
	r.next("nightly").fail()
	r.until("the run has failed", func() bool { return len(r.listed(jobstore.Filter{State: jobwire.Failed})) == 1 })
	run, due := r.listed(jobstore.Filter{Prefix: "nightly@"})[0], r.await("nightly", jobwire.Queued).Due
	if got := r.record(run); got.Job.RunOf != "nightly" || string(got.Args) != "call of nightly" || len(got.Attempts) != 1 {
		r.t.Errorf("%+v", got)
	}
	r.retry(run)
	r.next(run).succeed("late")
	r.wantResult(run, "late")
	if again := r.submit("nightly", nightly); again.Due != due {
		r.t.Errorf("the schedule has moved from %d to %d", due, again.Due)
	}
	r.wantNoRun()
}

// runAnew replaces the schedule "poll" by one that is due at once, and returns that run.
func (r *rig) runAnew(n int64) heldRun {
	r.t.Helper()
	r.submit("poll", jobwire.Submission{Every: hour + n, Replace: true})
	return r.next("poll")
}

func (r *rig) awaitFailedRuns(want int) {
	r.t.Helper()
	r.until(fmt.Sprint(want, " runs have failed"), func() bool {
		total, err := r.Total(r.t.Context(), jobstore.Filter{State: jobwire.Failed, Prefix: "poll@"}, 1000)
		return err == nil && total.Jobs == want
	})
}

func retriedRunsDoNotOverlap(r *rig) {
	const runs = 3
	r.room.Store(10)
	for n := range runs {
		r.runAnew(int64(n)).fail()
		r.awaitFailedRuns(n + 1)
	}
	own := r.runAnew(runs)
	for _, id := range append(r.listed(jobstore.Filter{State: jobwire.Failed}), "poll") { // as an earlier version has stored them
		r.dropChecksums(id)
		r.overwrite("job", "line", id, "")
	}
	if n, err := r.RetryAll(r.t.Context(), jobstore.Filter{State: jobwire.Failed}); n != runs || err != nil {
		r.t.Fatalf("%d runs are retried, %v", n, err)
	}
	for range runs {
		r.wantNoRun()
		own.succeed("")
		own = r.next("")
	}
	r.submit("poll", jobwire.Submission{Every: hour, Replace: true})
	r.wantNoRun()
	own.succeed("")
	r.next("poll").succeed("")
}

func failedRunsOutlastLaterRuns(r *rig) {
	const failures, later = 3, 110
	for n := range failures + later {
		if run := r.runAnew(int64(n)); n < failures {
			run.fail()
		} else {
			run.succeed("")
		}
		r.await("poll", jobwire.Queued)
	}
	r.until("only the last runs are left", func() bool { return len(r.listed(jobstore.Filter{State: jobwire.Done})) <= 100 })
	r.awaitFailedRuns(failures)
}

func lastRunsOutlastTheirTime(r *rig) {
	const kept, runs = 100, 103
	for n := range runs {
		r.runAnew(int64(n)).fail()
		r.await("poll", jobwire.Queued)
	}
	db, prefix := r.database()
	var schedule int64
	if err := db.QueryRowContext(r.t.Context(), fmt.Sprint("SELECT seq FROM ", prefix, "job WHERE id = 'poll'")).Scan(&schedule); err != nil {
		r.t.Fatal(err)
	}
	for _, id := range r.listed(jobstore.Filter{State: jobwire.Failed}) { // as an earlier version has stored the runs of one schedule
		r.dropChecksums(id)
		r.overwrite("job", "parent", id, schedule)
	}
	r.reopen(func(cfg *jobstore.Config) { cfg.TTL, cfg.RecordTTL = time.Microsecond, time.Microsecond })
	r.awaitFailedRuns(kept)
	r.submit("later", jobwire.Submission{After: hour})
	if _, err := r.Cancel(r.t.Context(), "later"); err != nil {
		r.t.Fatal(err)
	}
	r.until("a later upkeep has run", func() bool { return len(r.listed(jobstore.Filter{Prefix: "later"})) == 0 })
	r.awaitFailedRuns(kept)
}

func failedJobOutlastsItsID(r *rig) {
	r.reopen(func(cfg *jobstore.Config) { cfg.TTL = time.Millisecond })
	r.submit("a", jobwire.Submission{})
	r.next("a").fail()
	r.await("a", jobwire.Failed)
	r.until("its id is free", func() bool { return r.submit("a", jobwire.Submission{}).State != jobwire.Failed })
	defer r.next("a").succeed("")
	if failed := r.listed(jobstore.Filter{State: jobwire.Failed}); len(failed) != 1 || len(r.record(failed[0]).Attempts) != 1 {
		r.t.Errorf("the failed jobs are %q", failed)
	}
}

func oldRecordsGiveWayToNewJobs(r *rig) {
	r.reopen(func(cfg *jobstore.Config) { cfg.TTL, cfg.MaxBytes = time.Millisecond, 100_000 })
	for _, id := range []string{"a", "b", "c", "d"} {
		large := newJob(id, jobwire.Submission{})
		large.Call = make([]byte, 40_000)
		r.until(id+" has room", func() bool {
			_, err := r.Submit(r.t.Context(), large)
			return err == nil
		})
		r.next(id).fail()
		r.await(id, jobwire.Failed)
	}
	_, err := r.Get(r.t.Context(), "a")
	r.wantReason(err, errdefs.CallNotFound)
}

func filtersFindAndChangeJobs(r *rig) {
	for _, id := range []string{"m1-b", "m1-a", "m1-C", "m2-a"} {
		r.submit(id, jobwire.Submission{Tool: "embed"})
		r.next(id).fail()
		r.await(id, jobwire.Failed)
	}
	later := r.submit("m1-z", jobwire.Submission{After: time.Hour.Microseconds()})
	r.wantListed(jobstore.Filter{Prefix: "m1-"}, "m1-C m1-a m1-b m1-z")
	r.wantListed(jobstore.Filter{Prefix: "m%"}, "")
	r.wantListed(jobstore.Filter{Tool: "embed"}, "m2-a m1-C m1-a m1-b")
	r.wantListed(jobstore.Filter{Since: later.Due}, "m1-z")
	r.wantListed(jobstore.Filter{Prefix: "m1", Until: later.Due}, "m1-C m1-a m1-b")
	r.room.Store(0)
	if n, err := r.RetryAll(r.t.Context(), jobstore.Filter{State: jobwire.Failed, Prefix: "m1"}); n != 3 || err != nil {
		r.t.Errorf("%d are retried, %v", n, err)
	}
	if n, err := r.CancelAll(r.t.Context(), jobstore.Filter{Tool: "embed"}, errdefs.New(errdefs.Cancelled, "no")); n != 3 || err != nil {
		r.t.Errorf("%d are cancelled, %v", n, err)
	}
	r.wantListed(jobstore.Filter{State: jobwire.Failed}, "m2-a")
}

func jobWaitsForThoseThatItNeeds(r *rig) {
	r.submit("a", jobwire.Submission{})
	r.submit("b", jobwire.Submission{})
	r.submit("sum", jobwire.Submission{Needs: []string{"b", "a", "a"}, Session: "s"})
	r.submit("always", jobwire.Submission{Needs: []string{"a", "b"}, AnyEnd: true})
	r.next("a").succeed("A")
	held := r.next("b")
	r.await("a", jobwire.Done)
	if p := r.await("sum", jobwire.Queued).Progress; p == nil || p.Done != 1 || p.Total != 2 {
		r.t.Errorf("the progress is %+v", p)
	}
	held.fail()
	r.next("always").succeed("")
	if job := r.await("sum", jobwire.Queued); job.BlockedBy != "b" {
		r.t.Errorf("%+v", job)
	}
	if _, err := r.Retry(r.t.Context(), "sum"); !strings.Contains(fmt.Sprint(err), "blocked") {
		r.t.Errorf("a retry of the blocked job gives %v", err)
	}
	r.until("the census has it", func() bool { return r.summary().Queued > 0 && r.Census().HasBlocked })
	r.submit("other", jobwire.Submission{Session: "s"})
	r.next("other").succeed("")
	r.await("other", jobwire.Done)
	r.until("it counts as overdue", func() bool { return r.summary().OldestDue != 0 })
	r.reopen(func(*jobstore.Config) {})
	r.retry("b")
	r.next("b").succeed("B")
	sum := r.next("sum")
	page, err := r.ReadNeeded(r.t.Context(), sum.Job.Run, "")
	if err != nil || len(page.Jobs) != 2 || string(page.Jobs[0].Result)+string(page.Jobs[1].Result) != "AB" {
		r.t.Errorf("%+v, %v", page, err)
	}
	sum.succeed("")
	r.wantNoRun()
}

func needsBindToJobsAndNotToIDs(r *rig) {
	later := jobwire.Submission{After: time.Hour.Microseconds(), Replace: true}
	r.submit("a", later)
	r.submit("every", jobwire.Submission{After: later.After, Every: later.After})
	r.submit("foreign", jobwire.Submission{After: later.After, Caller: "bob"})
	for id, want := range map[string]errdefs.Reason{"absent": errdefs.CallNotFound, "foreign": errdefs.CallNotFound, "every": errdefs.InvalidArguments} {
		_, err := r.Submit(r.t.Context(), newJob("sum", jobwire.Submission{Needs: []string{id}}))
		r.wantReason(err, want)
	}
	r.submit("sum", jobwire.Submission{Needs: []string{"a"}})
	r.submit("a", later)
	r.wantError("sum", errdefs.Conflict)

	r.submit("middle", jobwire.Submission{Needs: []string{"a"}, AnyEnd: true})
	r.submit("top", jobwire.Submission{Needs: []string{"middle"}, AnyEnd: true})
	if _, err := r.CancelWithNeeds(r.t.Context(), "top"); err != nil {
		r.t.Fatal(err)
	}
	for _, id := range []string{"a", "middle", "top"} {
		r.await(id, jobwire.Cancelled)
	}
	r.wantNoRun()
}

func neededResultStaysUntilItIsRead(r *rig) {
	r.reopen(func(cfg *jobstore.Config) { cfg.TTL = time.Millisecond })
	r.submit("a", jobwire.Submission{})
	r.submit("sum", jobwire.Submission{Needs: []string{"a"}})
	r.submit("alone", jobwire.Submission{})
	r.next("a").succeed("A")
	r.next("alone").succeed("")
	sum := r.next("sum")
	r.until("a job that nothing needs has expired", func() bool {
		_, err := r.Get(r.t.Context(), "alone")
		return err != nil
	})
	if page, err := r.ReadNeeded(r.t.Context(), sum.Job.Run, ""); err != nil || len(page.Jobs) != 1 || string(page.Jobs[0].Result) != "A" {
		r.t.Errorf("%+v, %v", page, err)
	}
	sum.succeed("")
	r.until("all have expired", func() bool { return r.summary().Bytes == 0 })
}

func retriedPartHoldsItsJobBackAgain(r *rig) {
	for _, id := range []string{"a", "b"} {
		r.submit(id, jobwire.Submission{})
		r.next(id).fail()
		r.await(id, jobwire.Failed)
	}
	r.room.Store(0)
	r.submit("sum", jobwire.Submission{Needs: []string{"a", "b"}, AnyEnd: true})
	r.retry("a")
	r.submit("b", jobwire.Submission{Replace: true, After: hour})
	r.room.Store(2)
	again := r.next("a")
	r.wantNoRun()
	again.succeed("")
	sum := r.next("sum")
	defer sum.succeed("")
	if page, err := r.ReadNeeded(r.t.Context(), sum.Job.Run, ""); err != nil || len(page.Jobs) != 2 || page.Jobs[1].State != jobwire.Failed {
		r.t.Errorf("%+v, %v", page, err)
	}
}

func scheduleWithAnotherStartIsReplaced(r *rig) {
	at := time.Now().Add(time.Hour).UnixMicro()
	r.submit("daily", jobwire.Submission{Every: 24 * hour, At: at})
	if job := r.submit("daily", jobwire.Submission{Every: 24 * hour, At: at + hour, Replace: true}); job.Due != at+hour {
		r.t.Errorf("it's due at %d, want %d", job.Due, at+hour)
	}
}

func largeNeededResultsComeInPages(r *rig) {
	ids := []string{"a", "b", "c"}
	for _, id := range ids {
		r.submit(id, jobwire.Submission{})
		r.next(id).succeed(strings.Repeat(id, 4<<20))
	}
	r.submit("sum", jobwire.Submission{Needs: ids})
	sum := r.next("sum")
	defer sum.succeed("")
	after := ""
	for _, want := range []int{2, 1, 0} {
		page, err := r.ReadNeeded(r.t.Context(), sum.Job.Run, after)
		after = page.Next
		if err != nil || len(page.Jobs) != want || (want == 0) != (after == "") {
			r.t.Fatalf("a page has %d jobs, want %d; %v", len(page.Jobs), want, err)
		}
	}
}
