package telemetry_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func TestJobsHaveMetricsOnlyWhileTheirStoreIsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s telemetry.Snapshot
		h := newHub(func(c *telemetry.Config) { c.Snapshot = func() telemetry.Snapshot { return s } })
		if page := wantLines(t, h); strings.Contains(page, "snakepit_jobs") {
			t.Errorf("without a store: %s", page)
		}
		s.StoredJobs = &jobwire.Summary{}
		wantLines(t, h, "jobs_oldest_due_seconds 0", "jobs_paused 0", `jobs_ended_total{state="cancelled"} 0`)
		s.StoredJobs = &jobwire.Summary{Queued: 3, Running: 2, Bytes: 70, OldestDue: jobwire.Micros(time.Now().Add(-time.Minute)), Paused: "restored"}
		s.EndedJobs = map[jobwire.State]uint64{jobwire.Failed: 4}
		wantLines(t, h, `jobs{state="queued"} 3`, `jobs{state="running"} 2`, "jobs_bytes 70", "jobs_oldest_due_seconds 60", "jobs_paused 1", `jobs_ended_total{state="failed"} 4`)
	})
}
