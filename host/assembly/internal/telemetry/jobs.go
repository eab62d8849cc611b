package telemetry

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func jobMetrics() []Metric {
	return []Metric{
		{
			Name: "snakepit_jobs", Type: Gauge, Unit: "{job}", Labels: []string{"state"},
			Help: "Stored jobs that are running, or queued for now or later. Each node reports those of the whole cluster.",
			read: readJobs,
		},
		{
			Name: "snakepit_jobs_oldest_due_seconds", Type: Gauge, Unit: "s",
			Help: "The longest time that a queued job has been due; 0 if none is due.",
			read: ofJobs(oldestDue),
		},
		{
			Name: "snakepit_jobs_paused", Type: Gauge, Unit: "",
			Help: "1 while no job starts, after a pause or a restore.",
			read: ofJobs(func(j *jobwire.Summary) int { return flag(j.Paused != "") }),
		},
		{
			Name: "snakepit_jobs_bytes", Type: Gauge, Unit: "By",
			Help: "Size of all stored jobs, with those that have ended.",
			read: ofJobs(func(j *jobwire.Summary) int64 { return j.Bytes }),
		},
		{
			Name: "snakepit_jobs_ended_total", Type: Counter, Unit: "{job}", Labels: []string{"state"},
			Help: "Jobs, and runs of repeating ones, that this host has ended as done, failed or cancelled.",
			read: readEndedJobs,
		},
	}
}

func ofJobs[N number](value func(*jobwire.Summary) N) reader {
	return func(s *Snapshot, out samples) {
		if s.StoredJobs != nil {
			out.value(float64(value(s.StoredJobs)))
		}
	}
}

func readJobs(s *Snapshot, out samples) {
	if s.StoredJobs != nil {
		out.value(float64(s.StoredJobs.Queued), string(jobwire.Queued))
		out.value(float64(s.StoredJobs.Running), string(jobwire.Running))
	}
}

func oldestDue(j *jobwire.Summary) float64 {
	if j.OldestDue == 0 {
		return 0
	}
	return max(time.Since(jobwire.Time(j.OldestDue)), 0).Seconds()
}

func readEndedJobs(s *Snapshot, out samples) {
	if s.StoredJobs == nil {
		return
	}
	for _, state := range []jobwire.State{jobwire.Done, jobwire.Failed, jobwire.Cancelled} {
		out.value(float64(s.EndedJobs[state]), string(state))
	}
}
