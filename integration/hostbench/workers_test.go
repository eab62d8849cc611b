//go:build integration && linux

package hostbench_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
)

const learning = "testdata/learning.py"

// BenchmarkWorkersNextAnswerAfterAKill times how long a pool of one worker is without an answer after that worker's SIGKILL.
func BenchmarkWorkersNextAnswerAfterAKill(b *testing.B) {
	for _, start := range []string{"exec", "fork"} {
		for spares := range 2 {
			h := serve(b, learning, 0, "pool_size=1", "start="+start, "spare_workers="+strconv.Itoa(spares))
			var times []time.Duration
			for range program.Shrunk(7) {
				times = append(times, h.nextAnswer(spares))
			}
			h.stop()
			b.ReportMetric(milliseconds(program.Median(times)), fmt.Sprintf("kill-%s-%d-ms", start, spares))
		}
	}
}

// nextAnswer kills the pool's worker once its spare ones stand by, and returns the time until another worker answers.
func (h *host) nextAnswer(spares int) time.Duration {
	h.b.Helper()
	h.await("all spare workers", func() bool {
		all, err := h.Workers(h.b.Context(), "")
		ready := 0
		for _, w := range all {
			if w.GetState() == "spare" {
				ready++
			}
		}
		return err == nil && ready == spares
	})
	pid, err := snakepit.Call[int](h.b.Context(), h, "pid", nil)
	h.must(err)
	h.must(syscall.Kill(pid, syscall.SIGKILL))
	killed := time.Now()
	h.await("another worker's answer", func() bool {
		next, err := snakepit.Call[int](h.b.Context(), h, "pid", nil)
		return err == nil && next != pid
	})
	return time.Since(killed)
}

// BenchmarkWorkersFiftyForked times how long after the first worker of a pool all are ready. It compares
// the memory of such a worker with that of one of three executed workers.
func BenchmarkWorkersFiftyForked(b *testing.B) {
	var times []time.Duration
	var forked float64
	program.NeedMemory(b, 2*gib)
	for range program.Shrunk(rounds) {
		h := serve(b, learning, 0, "pool_size=50", "start=fork")
		first, err := os.Stat(filepath.Join(h.dir, "first"))
		h.must(err)
		times = append(times, time.Since(first.ModTime()))
		forked = h.memoryOfAWorker()
		h.stop()
	}
	executed := serve(b, learning, 0, "pool_size=3", "start=exec").memoryOfAWorker()
	b.ReportMetric(program.Median(times).Seconds(), "fifty-forked-s")
	b.ReportMetric(forked/executed, "fifty-forked-memory")
}

// memoryOfAWorker is the median PSS, in bytes.
func (h *host) memoryOfAWorker() float64 {
	h.b.Helper()
	all, err := h.Workers(h.b.Context(), "")
	h.must(err)
	var sizes []float64
	for _, w := range all {
		sizes = append(sizes, float64(h.mapped(int(w.GetPid()), "Pss")))
	}
	return program.Median(sizes)
}

// BenchmarkWorkersManySessions times how long a host takes to open sessions, to restore them, and to start with them.
func BenchmarkWorkersManySessions(b *testing.B) {
	count := program.Shrunk(100_000)
	h := serve(b, learning, 0, "max_sessions=unlimited", "prefetch=64")
	b.ReportMetric(h.openSessions(count).Seconds(), "open-all-s")

	backup := filepath.Join(h.dir, "backup")
	h.run("cluster", "backup", backup)
	began := time.Now()
	printed := h.run("sessions", "restore", "--replace", backup)
	b.ReportMetric(time.Since(began).Seconds(), "restore-all-s")
	if !strings.Contains(printed, "sessions="+strconv.Itoa(count)+" ") {
		b.Errorf("restore: %s", printed)
	}

	h.stop()
	began = time.Now()
	h.start()
	b.ReportMetric(time.Since(began).Seconds(), "start-with-all-s")
}

// openSessions has 256 callers make the first calls of so many sessions, and returns how long they take.
func (h *host) openSessions(count int) time.Duration {
	h.b.Helper()
	const callers = 256
	began := time.Now()
	var calling sync.WaitGroup
	for first := range callers {
		calling.Go(func() {
			for i := first; i < count && !h.b.Failed(); i += callers {
				if err := h.call(strconv.Itoa(i), "pid", nil, nil); err != nil {
					h.b.Error(err)
				}
			}
		})
	}
	calling.Wait()
	return time.Since(began)
}

// run runs a command of the program against the host, and returns what it has printed.
func (h *host) run(args ...string) string {
	h.b.Helper()
	printed, err := h.command(append(args, "--host", h.socket)...).Output()
	h.must(err)
	return string(printed)
}
