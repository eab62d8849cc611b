//go:build integration && linux

package jobbench_test

import (
	"context"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
)

const (
	longJob = "long"
	// resultWait bounds the wait for the job that was running. Celery delivers that job again after an hour by default.
	resultWait = 15 * time.Second
	// inFlight is how long after the kill a job may start that the killed process has handed over.
	inFlight = 20 * time.Millisecond
)

// mark is a job that makes a file with its name when it starts, and then sleeps.
type mark struct {
	Name    string
	Seconds float64
}

type killable interface {
	// submitMarks lets no job start before all are stored.
	submitMarks(folder string, marks []mark)
	crashAndRestart()
	// hasResult waits for a job's result until ctx ends.
	hasResult(ctx context.Context, id string) bool
}

func BenchmarkJobsKill(b *testing.B) {
	times := series{}
	for range program.Rounds(3) {
		for _, name := range []string{onRedis, onSQLite, onPostgres} {
			b.Run(name, func(b *testing.B) { // Each round has a new system, which ends with it.
				if name == onRedis {
					measureKill(b, times, name, newCelery(b))
				} else if url, isThere := newDatabase(b, name); isThere {
					measureKill(b, times, name, newHost(b, url))
				}
			})
		}
	}
	times.print(b)
}

// measureKill kills as soon as a job of a second has begun, between jobs of 50 ms.
func measureKill(b *testing.B, times series, name string, system killable) {
	b.Helper()
	folder, marks := b.TempDir(), make([]mark, 200)
	for i := range marks {
		marks[i] = mark{strconv.Itoa(i), 0.05}
	}
	marks[20] = mark{longJob, 1}
	system.submitMarks(folder, marks)
	await(b, "the long job's start", func() bool { return !startOf(folder, longJob).IsZero() })
	killed := time.Now()
	system.crashAndRestart()
	ctx, cancel := context.WithDeadline(b.Context(), killed.Add(resultWait))
	defer cancel()
	result := math.Inf(1)
	if system.hasResult(ctx, longJob) {
		result = time.Since(killed).Seconds()
	}
	var starts []float64
	await(b, "the next start", func() bool {
		for _, m := range marks {
			if after := startOf(folder, m.Name).Sub(killed); after > inFlight && m.Name != longJob {
				starts = append(starts, after.Seconds())
			}
		}
		return len(starts) > 0
	})
	times.add("next-start-s", name, slices.Min(starts))
	times.add("result-s", name, result)
}

// startOf is zero for a job that hasn't started.
func startOf(folder, name string) time.Time {
	file, err := os.Stat(filepath.Join(folder, name))
	if err != nil {
		return time.Time{}
	}
	return file.ModTime()
}
