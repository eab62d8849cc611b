package cli

import (
	"bytes"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/values"
)

func recode[T any](t *testing.T, from any) (to T) {
	t.Helper()
	encoded, err := values.Encode(from)
	if err == nil {
		err = values.Decode(encoded, &to)
	}
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestSubmitSendsThePlanBesideTheCall(t *testing.T) {
	t.Parallel()
	answer, _ := values.Encode(jobwire.Job{ID: "r\x1b-7", State: jobwire.Queued})
	h := &fakeHost{give: [][]byte{answer}}
	o := runWith(t.Context(), t, h, nil, "submit", "report", "month=5", "--draft", "--host", "/fake.sock", "--id", "r-7", "--replace", "--at", "2030-05-01 05:00+02:00",
		"--every", "90", "--idempotent", "--attempts", "3", "--timeout", "2m", "--session", "ann", "--pool", "ml", "--priority", "high")
	if o.code != 0 || len(h.calls) != 1 || strings.Contains(o.stdout, "\x1b") || !strings.HasSuffix(o.stdout, "-7\n") {
		t.Fatalf("%+v", o)
	}
	if c := h.calls[0]; c.Tool != jobwire.Tool || c.ID != "" || c.Session != "" || c.Pool != "" || c.Timeout != 0 {
		t.Errorf("the carrying call has options of the job: %+v", c)
	}
	got := recode[jobwire.Request](t, h.calls[0].Args)
	if args, err := values.ToJSON(got.Job.Args); err != nil || string(args) != `{"draft":true,"month":5}` {
		t.Errorf("the arguments are %s: %v", args, err)
	}
	want := jobwire.Request{Op: jobwire.Submit, ID: "r-7", Job: &jobwire.Submission{
		Tool: "report", Args: got.Job.Args, Pool: "ml", Session: "ann", Idempotent: true, Priority: 1,
		At: time.Date(2030, 5, 1, 3, 0, 0, 0, time.UTC).UnixMicro(), Every: 90e6, Attempts: 3, Timeout: 120e6, Replace: true,
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestWrongCommandLinesForJobsReachNoHost(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"submit":                              "say which tool",
		"submit tools.py add a=1":             "needs a running host",
		"submit add --id=":                    "--id is empty",
		"submit add --at 2030-05-01T03:00:00": "with its offset",
		"submit add --cron=":                  "--cron is empty",
		"submit add --after -1s":              "above 0",
		"jobs --state faild":                  "did you mean failed?",
		"jobs cancel":                         "either the ids",
		"jobs cancel a --caller shop":         "either the ids",
		"jobs cancel --tool t --session=":     "--session is empty",
		"jobs retry":                          "either the ids",
		"jobs --since yesterday":              "how long ago",
		"jobs retyr a":                        "snakepit jobs retry?",
		"lobs":                                "snakepit logs?",
		"job":                                 "snakepit jobs?",
	} {
		o := runWith(t.Context(), t, &fakeHost{}, nil, append(strings.Fields(line), "--host", "/fake.sock")...)
		if o.code != 2 || !strings.Contains(o.stderr, want) || len(o.dialled)+len(o.launched) > 0 {
			t.Errorf("%s: %+v", line, o)
		}
	}
}

func TestTablesOfJobsAreAsRecorded(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 2, 5, 4, 5, 0, time.UTC)
	at := func(d time.Duration) int64 { return now.Add(d).UnixMicro() }
	var jobs []jobwire.View
	for _, j := range []jobwire.Job{
		{ID: "doc-7", State: jobwire.Running, Session: "ann", Due: at(-time.Minute), Attempts: 1, Progress: &jobwire.Progress{Done: 3, Total: 10, Message: "pages"}},
		{ID: "doc-8", State: jobwire.Running, IsStopping: true, Due: at(0), Attempts: 1, Progress: &jobwire.Progress{Done: math.NaN()}},
		{ID: "shop/poll", State: jobwire.Queued, Due: at(time.Minute), Every: 90e6, Attempts: 1},
		{ID: "nightly", State: jobwire.Queued, Due: at(21 * time.Hour), Cron: "0 3 * * *", Zone: "Europe/Berlin", Attempts: 5},
		{ID: "r-7", State: jobwire.Failed, Ended: at(-time.Hour), Attempt: 5, Attempts: 5, Error: &jobwire.Failure{Reason: "python_exception", Message: "no\n\x1b[2Jmonth"}},
	} {
		j.Tool, j.Pool, j.Created = "index", "default", at(-3*time.Hour)
		jobs = append(jobs, j.View())
	}
	failed := jobwire.RecordView{View: jobs[4], Arguments: []byte(`{"month":13}`), Needed: []string{"a", "b"}, History: []jobwire.AttemptView{
		{Began: now.Add(-time.Second), Ended: now, Node: "n1", Worker: "default-1", Error: jobs[4].Error, Traceback: "Traceback:\n  \x1b[2Jline 8\n"},
	}}
	var b bytes.Buffer
	for _, err := range []error{printJobs(&b, jobs, now), printRecord(&b, jobwire.RecordView{View: jobs[0]}, now), printRecord(&b, failed, now)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	golden(t, filepath.Join("testdata", "jobs.txt"), b.String())
}
