package snakepittest_test

import (
	"context"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/snakepittest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type note struct {
	Text string `json:"text"`
}

// jobHost has tools that note the texts of their calls.
type jobHost struct {
	*snakepittest.Host

	t   *testing.T
	ran []string
}

func withJobHost(t *testing.T, test func(h *jobHost)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		h := &jobHost{t: t}
		h.Host = snakepittest.Start(t, snakepittest.Tool("note", h.note), snakepittest.Stream("letters", letters))
		test(h)
	})
}

func (h *jobHost) note(ctx context.Context, in note) (string, error) {
	h.ran = append(h.ran, in.Text)
	switch in.Text {
	case "fail":
		return "", snakepittest.Exception("ValueError", "no")
	case "hang":
		<-ctx.Done()
	}
	return in.Text + "!", ctx.Err()
}

func letters(_ context.Context, in note) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, letter := range in.Text {
			yield(string(letter), nil)
		}
	}
}

func (h *jobHost) submit(text string, plan snakepit.Plan, opts ...snakepit.CallOption) *snakepit.Job {
	h.t.Helper()
	job, err := snakepit.Submit(h.t.Context(), h, "note", note{text}, plan, opts...)
	h.want(err, "")
	return job
}

func (h *jobHost) want(err error, reason errdefs.Reason) {
	h.t.Helper()
	if errdefs.ReasonOf(err) != reason {
		h.t.Fatalf("got %v, want %q", err, reason)
	}
}

func (h *jobHost) wantRan(texts ...string) {
	h.t.Helper()
	synctest.Wait()
	if !slices.Equal(h.ran, texts) {
		h.t.Fatalf("ran %q, want %q", h.ran, texts)
	}
}

func (h *jobHost) wantState(job *snakepit.Job, state snakepit.JobState) {
	h.t.Helper()
	synctest.Wait()
	if err := job.Refresh(h.t.Context()); err != nil || job.State != state {
		h.t.Fatalf("the job is %s with %v, want %s", job.State, err, state)
	}
}

func TestJobsAreRecordedUntilTheTestRunsThemInDueOrder(t *testing.T) {
	withJobHost(t, func(h *jobHost) {
		later := h.submit("later", snakepit.Plan{After: time.Hour})
		nightly := h.submit("nightly", snakepit.Plan{Every: 24 * time.Hour})
		h.want(h.submit("never", snakepit.Plan{}).Cancel(h.t.Context()), "")
		var listed []string
		for job, err := range snakepit.Jobs(h.t.Context(), h, snakepit.JobFilter{State: snakepit.JobQueued}) {
			h.want(err, "")
			var args note
			h.want(h.JobArgs(job.ID, &args), "")
			listed = append(listed, args.Text+" in "+time.Until(job.Due).String())
		}
		if !slices.Equal(listed, []string{"nightly in 0s", "later in 1h0m0s"}) {
			h.t.Errorf("listed %q", listed)
		}
		h.wantRan()
		h.want(h.RunJobs(h.t.Context()), "")
		h.want(h.RunJobs(h.t.Context()), "")
		h.wantRan("nightly", "later", "nightly")
		h.wantState(later, snakepit.JobDone)
		h.wantState(nightly, snakepit.JobQueued)
	})
}

func TestIDNamesOneJob(t *testing.T) {
	withJobHost(t, func(h *jobHost) {
		id := snakepit.CallID("a")
		h.submit("first", snakepit.Plan{}, id)
		h.submit("first", snakepit.Plan{After: time.Hour}, id, snakepit.Pool("default"))
		_, err := snakepit.Submit(h.t.Context(), h, "note", note{"second"}, snakepit.Plan{}, id)
		h.want(err, errdefs.Conflict)
		h.submit("second", snakepit.Plan{Replace: true}, id)
		h.want(h.RunJobs(h.t.Context()), "")
		h.wantState(h.submit("second", snakepit.Plan{}, id), snakepit.JobDone)
		h.wantRan("second")
	})
}

func TestResultRunsItsJobAfterTheSessionsEarlierOnes(t *testing.T) {
	withJobHost(t, func(h *jobHost) {
		ann := snakepit.Session("ann")
		h.submit("other", snakepit.Plan{})
		h.submit("first", snakepit.Plan{}, ann)
		second := h.submit("second", snakepit.Plan{}, ann)
		h.submit("third", snakepit.Plan{}, ann)
		var byJob, byID string
		h.want(second.Result(h.t.Context(), &byJob), "")
		h.want(snakepit.Result(h.t.Context(), h, second.ID, &byID), "")
		h.wantRan("first", "second")
		job, err := snakepit.Submit(h.t.Context(), h, "letters", note{"ab"}, snakepit.Plan{})
		h.want(err, "")
		var chunks []string
		h.want(job.Result(h.t.Context(), &chunks), "")
		if byJob != "second!" || byID != byJob || !slices.Equal(chunks, []string{"a", "b"}) {
			h.t.Errorf("got %q, %q and %q", byJob, byID, chunks)
		}
	})
}

func TestOnlyAnIdempotentJobIsTriedAgainUnasked(t *testing.T) {
	withJobHost(t, func(h *jobHost) {
		once := h.submit("fail", snakepit.Plan{})
		h.submit("fail", snakepit.Plan{Attempts: 2}, snakepit.Idempotent())
		h.want(once.Retry(h.t.Context()), errdefs.Conflict)
		h.want(h.RunJobs(h.t.Context()), errdefs.PythonException)
		h.wantRan("fail", "fail", "fail")
		h.wantState(once, snakepit.JobFailed)
		h.want(once.Retry(h.t.Context()), "")
		h.want(once.Result(h.t.Context(), nil), errdefs.PythonException)
		h.wantRan("fail", "fail", "fail", "fail")
	})
}

func TestRunningJobOutlivesItsWaiterUntilItIsCancelledOrTheHostEnds(t *testing.T) {
	withJobHost(t, func(h *jobHost) {
		job := h.submit("hang", snakepit.Plan{})
		h.want(job.Result(h.t.Context(), nil, snakepit.Timeout(time.Minute)), errdefs.Deadline)
		h.wantState(job, snakepit.JobRunning)
		h.want(job.Cancel(h.t.Context()), "")
		h.wantState(job, snakepit.JobCancelled)
		h.want(job.Result(h.t.Context(), nil), errdefs.Cancelled)
		h.want(h.submit("hang", snakepit.Plan{Timeout: time.Second}).Result(h.t.Context(), nil), errdefs.Deadline)
		h.want(h.submit("hang", snakepit.Plan{}).Result(h.t.Context(), nil, snakepit.Timeout(time.Second)), errdefs.Deadline)
		h.want(h.Close(), "")
		h.want(job.Refresh(h.t.Context()), errdefs.Draining)
	})
}

func TestBadSubmissionIsRefused(t *testing.T) {
	withJobHost(t, func(h *jobHost) {
		_, err := snakepit.Submit(h.t.Context(), h, "nothing", nil, snakepit.Plan{})
		h.want(err, errdefs.ToolNotFound)
		for _, plan := range []snakepit.Plan{{Every: time.Millisecond}, {Attempts: 2}, {Zone: "UTC"}, {Timeout: -time.Second}, {At: time.Now(), After: time.Hour}} {
			_, err = snakepit.Submit(h.t.Context(), h, "note", note{}, plan)
			h.want(err, errdefs.InvalidArguments)
		}
		_, err = snakepit.Submit(h.t.Context(), h, "note", map[string]string{"text": "a", "txet": "b"}, snakepit.Plan{})
		h.want(err, errdefs.InvalidArguments)
		_, err = snakepit.FindJob(h.t.Context(), h, "a")
		h.want(err, errdefs.CallNotFound)
	})
}

func TestJobRunsAfterThoseThatItNeeds(t *testing.T) {
	t.Parallel()
	withJobHost(t, func(h *jobHost) {
		ctx := h.t.Context()
		late, bad := h.submit("late", snakepit.Plan{After: time.Hour}), h.submit("fail", snakepit.Plan{})
		sum := h.submit("sum", snakepit.Plan{Needs: snakepit.AllDone(late.ID, bad.ID)})
		h.submit("always", snakepit.Plan{Needs: snakepit.AllEnded(late.ID, bad.ID)})
		h.want(h.RunJobs(ctx), errdefs.PythonException)
		record, err := sum.Record(ctx)
		h.want(err, "")
		if !slices.Equal(h.ran, []string{"fail", "late", "always"}) || sum.BlockedBy != bad.ID || len(record.Needs) != 2 {
			h.t.Errorf("%q have run; %+v", h.ran, sum)
		}
		if n, err := snakepit.RetryJobs(ctx, h, snakepit.JobFilter{Tool: "note"}); n != 1 || err != nil {
			h.t.Errorf("%d are retried, %v", n, err)
		}
		h.want(sum.CancelWithNeeds(ctx), "")
		h.want(bad.Result(ctx, nil), errdefs.Cancelled)
		h.want(late.Delete(ctx), errdefs.Conflict) // sum may be retried
		if n, err := snakepit.DeleteJobs(ctx, h, snakepit.JobFilter{Tool: "note"}); n != 4 || err != nil {
			h.t.Errorf("%d are deleted, %v", n, err)
		}
		h.want(late.Refresh(ctx), errdefs.CallNotFound)
	})
}
