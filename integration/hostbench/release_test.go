//go:build integration && linux

package hostbench_test

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/loadgen"
)

// BenchmarkBesideReleaseJobs divides the working tree's rate of stored jobs by the last release's.
func BenchmarkBesideReleaseJobs(b *testing.B) {
	today, released := serveBothVersions(b, "pool_size=4")
	for name, callers := range map[string]int{"one": 1, "many": 64} {
		times := timesToRelease(b, today, released, 15, func(h *host) {
			h.must(loadgen.Load{Callers: callers, Calls: int64(150 + 10*callers)}.Run(b.Context(), h.runJob).Err)
		})
		b.ReportMetric(1/times, "jobs/release@"+name)
	}
}

func (h *host) runJob(ctx context.Context, _ int) error {
	job, err := snakepit.Submit(ctx, h, "echo", map[string]any{"text": "cake"}, snakepit.Plan{})
	if err != nil {
		return err
	}
	return job.Result(ctx, new(string))
}

// BenchmarkBesideReleaseStart divides the working tree's time from a start to the first answer by the last release's.
func BenchmarkBesideReleaseStart(b *testing.B) {
	sessions := names("s", program.Shrunk(100_000))
	today, released := serveBothVersions(b)
	for _, h := range []*host{today, released} {
		var next atomic.Int64
		h.must(loadgen.Load{Callers: 250, Calls: int64(len(sessions))}.Run(b.Context(), func(ctx context.Context, _ int) error {
			return h.Call(ctx, "touch", nil, nil, snakepit.Session(sessions[next.Add(1)-1]), snakepit.Timeout(patience))
		}).Err)
		h.stop()
	}
	var ratios []float64
	for range program.Rounds(7) {
		ratios = append(ratios, today.timeOfStart(sessions[0]).Seconds()/released.timeOfStart(sessions[0]).Seconds())
	}
	b.Logf("the rounds: %.2f", ratios)
	b.ReportMetric(program.Median(ratios), "start/release")
}

func (h *host) timeOfStart(session string) time.Duration {
	h.b.Helper()
	defer h.stop()
	began := time.Now()
	h.start()
	h.touch(session)
	return time.Since(began)
}

func serveBothVersions(b *testing.B, knobs ...string) (today, released *host) {
	b.Helper()
	tree, err := release.Newest().Tree(b.Context(), program.Root(b))
	if err != nil {
		b.Fatal(err)
	}
	path, err := release.Newest().Program(b.Context(), program.Root(b))
	if err != nil {
		b.Fatal(err)
	}
	sdk := "env=PYTHONPATH=" + filepath.Join(tree, "python", "src")
	return serve(b, "testdata/orders.py", 0, knobs...), serveBy(b, path, "testdata/orders.py", 0, append(knobs, sdk)...)
}

// timesToRelease returns the median of the ratios of work's times. Each round has the order ABBA.
func timesToRelease(b *testing.B, today, released *host, rounds int, work func(*host)) float64 {
	b.Helper()
	var ratios []float64
	for range program.Rounds(rounds) {
		took := map[*host]time.Duration{}
		for _, h := range []*host{today, released, released, today} {
			began := time.Now()
			work(h)
			took[h] += time.Since(began)
		}
		ratios = append(ratios, took[today].Seconds()/took[released].Seconds())
	}
	b.Logf("the rounds: %.2f", ratios)
	return program.Median(ratios)
}
