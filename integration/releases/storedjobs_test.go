//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/testpostgres"
)

// storedJob is what `snakepit jobs` shows of a job.
type storedJob map[string]any

// jobsInSQLiteOpen reads a release's jobs from its data directory, and from its backup, which is format 3.
func jobsInSQLiteOpen(t *testing.T, old, today version) {
	t.Helper()
	flags := []string{"--adapter", "errands.py"}
	h, written := storeJobs(t, old, "jobs", flags)
	backup := filepath.Join(old.dir, "backup")
	old.must(t, "jobs", "cluster", "backup", backup, "--memory")
	h.end(syscall.SIGKILL)

	today.must(t, "restored", "cluster", "restore", backup)
	for _, data := range []string{"jobs", "restored"} {
		h = today.serve(t, data, flags...)
		wantJobs(t, today, data, written)
		h.stop(t)
	}
	wantDelivered(t, today, "done", "waiting", "waiting")
}

func jobsInPostgreSQLOpen(t *testing.T, old, today version) {
	t.Helper()
	flags := []string{"--adapter", "errands.py", "--set", "job_database=" + testpostgres.Start(t).URL()}
	h, written := storeJobs(t, old, "jobs", flags)
	h.end(syscall.SIGKILL)

	h = today.serve(t, "jobs", flags...)
	wantJobs(t, today, "jobs", written)
	h.stop(t)
	wantDelivered(t, today, "done", "waiting")
}

// storeJobs starts a release, which stores a job in each state, and pauses them.
func storeJobs(t *testing.T, old version, data string, flags []string) (*host, []storedJob) {
	t.Helper()
	copyFile(t, os.DirFS("testdata"), "errands.py", old.dir)
	h := old.serve(t, data, slices.Concat(flags, []string{"--set", "session_durability=sync"})...)
	submit := func(id, tool string, more ...string) {
		old.must(t, data, append([]string{"submit", tool, "parcel=" + id, "--id", id}, more...)...)
	}
	submit("done", "deliver")
	submit("first", "collect", "--session", "ann")
	submit("failed", "refuse")
	for _, id := range []string{"done", "first", "failed"} {
		if _, err := old.try(t, data, "result", id); (err != nil) != (id == "failed") {
			t.Fatalf("the job %s ends with %v", id, err)
		}
	}
	submit("later", "deliver", "--after", "240h")
	submit("yearly", "deliver", "--cron", "0 3 29 2 *", "--zone", "Europe/Berlin")
	submit("cancelled", "deliver", "--after", "240h")
	old.must(t, data, "jobs", "cancel", "cancelled")
	old.must(t, data, "jobs", "pause")
	submit("waiting", "deliver")
	submit("second", "collect", "--session", "ann")
	written := listJobs(t, old, data)
	if len(written) != 8 {
		t.Fatalf("the release lists %v", written)
	}
	return h, written
}

func listJobs(t *testing.T, v version, data string) []storedJob {
	t.Helper()
	return ask[struct{ Jobs []storedJob }](t, v, data, "jobs").Jobs
}

// wantJobs checks that a host has the jobs of storeJobs with their outcomes, and runs those that wait.
func wantJobs(t *testing.T, v version, data string, written []storedJob) {
	t.Helper()
	wantFields(t, "the jobs of "+data, written, listJobs(t, v, data))
	if _, err := v.try(t, data, "result", "failed"); err == nil || !strings.Contains(err.Error(), "nobody takes failed") {
		t.Errorf("%s: the failed job has the error %v", data, err)
	}
	v.must(t, data, "jobs", "resume")
	for id, want := range map[string]string{"done": "delivered done", "waiting": "delivered waiting", "second": "first second"} {
		if got := v.must(t, data, "result", id); got != want {
			t.Errorf("%s: the job %s has the result %q, want %q", data, id, got, want)
		}
	}
}

func wantDelivered(t *testing.T, v version, parcels ...string) {
	t.Helper()
	if diff := cmp.Diff(parcels, strings.Fields(string(readFile(t, os.DirFS(v.dir), "delivered")))); diff != "" {
		t.Errorf("the runs (-want +got):\n%s", diff)
	}
}
