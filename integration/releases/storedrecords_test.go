//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

// recordsInSQLiteOpen reads the records and needs of a release's jobs from its data directory, and from its backup.
func recordsInSQLiteOpen(t *testing.T, old, today version) {
	t.Helper()
	flags := []string{"--adapter", "invoices.py"}
	h, written := storeRecords(t, old, "jobs", flags)
	backup := filepath.Join(old.dir, "backup")
	old.must(t, "jobs", "cluster", "backup", backup)
	h.end(syscall.SIGKILL)

	today.must(t, "restored", "cluster", "restore", backup)
	for _, data := range []string{"jobs", "restored"} {
		h = today.serve(t, data, flags...)
		wantRecords(t, today, data, written)
		h.stop(t)
	}
}

func recordsInPostgreSQLOpen(t *testing.T, old, today version) {
	t.Helper()
	flags := []string{"--adapter", "invoices.py", "--set", "job_database=" + testpostgres.Start(t).URL()}
	h, written := storeRecords(t, old, "jobs", flags)
	h.end(syscall.SIGKILL)

	h = today.serve(t, "jobs", flags...)
	wantRecords(t, today, "jobs", written)
	h.stop(t)
}

// storeRecords starts a release, which stores jobs with typed results, with several attempts, and with needs that are
// done, waiting and failed. It pauses the jobs.
func storeRecords(t *testing.T, old version, data string, flags []string) (*host, []storedJob) {
	t.Helper()
	copyFile(t, os.DirFS("testdata"), "invoices.py", old.dir)
	h := old.serve(t, data, flags...)
	submit := func(id string, args ...string) {
		old.must(t, data, append([]string{"submit", "--id", id}, args...)...)
	}
	submit("done", "bill", "amount=1.50")
	submit("failed", "jam", "--idempotent", "--attempts", "2")
	submit("blocked", "total", "--needs", "done", "--needs", "failed")
	old.must(t, data, "result", "done")
	if _, err := old.try(t, data, "result", "failed"); err == nil {
		t.Fatal("the tool jam has returned")
	}
	old.must(t, data, "jobs", "pause")
	submit("waiting", "bill", "amount=2.25")
	submit("sum", "total", "--needs", "done", "--needs", "waiting")
	submit("ends", "count", "--needs", "failed", "--needs", "waiting", "--any-end")

	written := showJobs(t, old, data)
	if attempts, _ := written[1]["history"].([]any); len(attempts) != 2 || written[2]["blocked_by"] != "failed" {
		t.Fatalf("the release shows %v", written)
	}
	return h, written
}

// showJobs returns the records of the jobs of storeRecords, in the order of their submission.
func showJobs(t *testing.T, v version, data string) (records []storedJob) {
	t.Helper()
	for _, id := range []string{"done", "failed", "blocked", "waiting", "sum", "ends"} {
		records = append(records, ask[storedJob](t, v, data, "jobs", "show", id))
	}
	return records
}

// wantRecords checks that a host has the records of storeRecords, and gives stored results to the jobs that need them.
func wantRecords(t *testing.T, v version, data string, written []storedJob) {
	t.Helper()
	wantFields(t, "the records of "+data, written, showJobs(t, v, data))
	v.must(t, data, "jobs", "resume")
	for id, want := range map[string]string{"sum": "Decimal('3.75') due datetime.date(2024, 2, 29)", "ends": "2"} {
		if got := v.must(t, data, "result", id); got != want {
			t.Errorf("%s: the job %s has the result %q, want %q", data, id, got, want)
		}
	}
	if got := v.must(t, data, "result", "done", "-o", "json"); !strings.Contains(got, `"1.50"`) {
		t.Errorf("%s: the job done has the result %s", data, got)
	}
	if job := ask[storedJob](t, v, data, "jobs", "show", "blocked"); job["state"] != "queued" || job["blocked_by"] != "failed" {
		t.Errorf("%s: the job whose need has failed is %v", data, job)
	}
}
