//go:build integration && linux

package integration_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/testdisk"
)

// TestHostGoesOnWhileItsDataDiskIsFull has the disk filled by another program. It stays
// full for ten rounds of calls, and for at least SNAKEPIT_TEST_DURATION.
func TestHostGoesOnWhileItsDataDiskIsFull(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	disk := filepath.Join(p.dir, "disk")
	testdisk.Mount(t, disk, "24m")
	data := filepath.Join(disk, "data")
	s := p.serve(t, p.adapter(t, "node.py"), "--workers", "1", "--data-dir", data)
	p.must(t, "call", "--data-dir", data, "note", "word=first", "--session", "kept")
	filler := testdisk.FillUp(t, disk)
	least, _ := time.ParseDuration(os.Getenv("SNAKEPIT_TEST_DURATION"))
	rounds, began := 0, time.Now()
	for ; rounds < 10 || time.Since(began) < least; rounds++ {
		p.must(t, "call", "--data-dir", data, "plus", "x=1")
		p.must(t, "call", "--data-dir", data, "read", "--session", "kept")
	}
	t.Logf("%d calls in %s", 2*rounds, time.Since(began))
	if status := p.must(t, "status", "--data-dir", data); !strings.Contains(status, "warning") {
		t.Errorf("the status doesn't warn:\n%s", status)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	p.must(t, "call", "--data-dir", data, "note", "word=second", "--session", "new")
	if code := s.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit %d\n%s", code, s.stderr)
	}
}

func TestFullDiskRefusesNewJobsAndKeepsTheStoredOnes(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	disk := filepath.Join(p.dir, "disk")
	testdisk.Mount(t, disk, "128m")
	data, gate := filepath.Join(disk, "data"), filepath.Join(p.dir, "gate")
	p.write(t, "gated.py", gatedTool)
	submit := func(id string) []string {
		return []string{"submit", "--data-dir", data, "run", "gate=" + gate, "job=" + id, "--id", id}
	}
	runs := func() string {
		text, _ := os.ReadFile(gate + ".runs") // A missing file has no runs.
		return string(text)
	}
	s := p.serve(t, filepath.Join(p.dir, "gated.py"), "--workers", "1", "--data-dir", data)
	for _, id := range []string{"a", "b", "c"} {
		p.must(t, submit(id)...)
	}
	eventually(t, "the first job runs", func() bool { return runs() == "a" })
	filler := testdisk.FillUp(t, disk)

	p.wantFailure(t, "disk_full", submit("refused")...)
	p.wantFailure(t, "call_not_found", "jobs", "show", "--data-dir", data, "refused")
	p.write(t, "gate", "")
	eventually(t, "the status says that jobs wait", func() bool {
		return strings.Contains(p.must(t, "status", "--data-dir", data), "stored jobs wait")
	})

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	p.must(t, submit("d")...)
	for _, id := range []string{"a", "b", "c", "d"} {
		if result := p.must(t, "result", "--data-dir", data, id); !strings.Contains(result, "ran "+id) {
			t.Errorf("the job %s gives %s", id, result)
		}
	}
	if runs() != "abcd" {
		t.Errorf("the runs were %q, want one of each accepted job", runs())
	}
	if code := s.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit %d\n%s", code, s.stderr)
	}
}

const gatedTool = `
import os, time
from snakepit import tool

@tool
def run(gate: str, job: str) -> str:
    with open(gate + ".runs", "a") as runs:
        runs.write(job)
    while not os.path.exists(gate):
        time.sleep(0.005)
    return "ran " + job
`
