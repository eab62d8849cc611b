//go:build integration && linux

package jobbench_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

const (
	onRedis = "Celery on Redis"
	// roundSeconds is long beside the pauses of River, which commits the ends of its jobs in batches.
	roundSeconds = 4
	warmUpJobs   = 2000
)

// runner submits n trivial jobs, and returns the seconds until all have ended.
type runner func(n int) float64

func BenchmarkJobsRate(b *testing.B) {
	type system struct {
		name string
		run  runner
		jobs int // of a round
	}
	var databases []string
	all := []*system{{name: onRedis, run: newCelery(b).run}}
	for _, kind := range []string{onSQLite, onPostgres} {
		if url, isThere := newDatabase(b, kind); isThere {
			databases = append(databases, kind)
			all = append(all, &system{name: kind, run: newHost(b, url).run}, &system{name: "River on " + kind, run: newRiver(b, url)})
		}
	}
	for _, s := range all {
		s.jobs = int(roundSeconds * warmUpJobs / s.run(warmUpJobs))
	}
	rates := series{}
	for range program.Rounds(5) {
		for _, s := range all {
			rate := float64(s.jobs) / s.run(s.jobs)
			rates.add("rate", s.name, rate)
			s.jobs = int(roundSeconds * rate)
		}
	}
	rates.print(b)
	for _, kind := range databases {
		b.ReportMetric(rates.ratio("rate", kind, "River on "+kind), "jobs-river@"+kind)
		b.ReportMetric(rates.ratio("rate", kind, onRedis), "jobs-celery@"+kind)
	}
}
