//go:build integration && linux

package hostbench_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
)

// BenchmarkMemoryWake times the call that wakes a session, beside a plain dump. The chunks are in the page cache.
func BenchmarkMemoryWake(b *testing.B) {
	size := program.Shrunk(gib)
	program.NeedMemory(b, int64(3*size))
	h := newHost(b, 2*size, "sleep_after=1s")
	h.fill("ann", size)
	plain := h.plainDump("ann")
	var times []time.Duration
	for range rounds {
		h.awaitSleep("ann")
		times = append(times, h.touch("ann"))
	}
	b.ReportMetric(program.Median(times).Seconds()/plain.Seconds(), "wake-1GiB")
	b.ReportMetric(milliseconds(program.Median(times)), "ms")
}

// BenchmarkMemoryCheckpoint calls a session without a break while its checkpoints are taken. The longest
// call of each checkpoint is the time for which that checkpoint has held calls up.
func BenchmarkMemoryCheckpoint(b *testing.B) {
	size, changed := program.Shrunk(gib), program.Shrunk(8*mib)
	program.NeedMemory(b, int64(3*size))
	h := newHost(b, 2*size, "session_durability=async", "checkpoint_interval=1s")
	h.fill("ann", size)
	first := h.longestCallOfCheckpoint("ann")
	var pauses []time.Duration
	var written []int
	for range rounds {
		before := h.stored("chunks", "manifests")
		h.must(h.call("ann", "change", map[string]any{"size": changed}, nil))
		pauses = append(pauses, h.longestCallOfCheckpoint("ann"))
		written = append(written, addedBytes(before, h.stored("chunks", "manifests")))
	}
	b.ReportMetric(milliseconds(first), "first-checkpoint-ms")
	b.ReportMetric(milliseconds(program.Median(pauses)), "later-checkpoint-ms")
	b.ReportMetric(float64(slices.Max(written))/mib, "written-MiB")
}

// longestCallOfCheckpoint makes small calls until a checkpoint that begins after now is recorded. It asks
// for that beside the calls, so that no pause falls between two of them. A call that has ended before
// the checkpoint's beginning doesn't count.
func (h *host) longestCallOfCheckpoint(session string) (longest time.Duration) {
	h.b.Helper()
	began := time.Now()
	var isDone atomic.Bool
	ends := []time.Time{began} // each call begins at the end of the one before
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil && !isDone.Load() {
			err = h.call(session, "touch", nil, nil)
			ends = append(ends, time.Now())
		}
		ended <- err
	}()
	h.await("a checkpoint", func() bool { return len(ended) > 0 || h.hasCheckpoint(session, began) })
	isDone.Store(true)
	h.must(<-ended)
	takenAt := h.memoryOf(session).GetCheckpointAt().AsTime()
	for i, end := range ends[1:] {
		if end.After(takenAt) {
			longest = max(longest, end.Sub(ends[i]))
		}
	}
	return longest
}

func BenchmarkMemoryCopies(b *testing.B) {
	const copies = 100
	size := program.Shrunk(gib)
	program.NeedMemory(b, int64(3*size))
	h := newHost(b, 2*size, "session_durability=async", "checkpoint_interval=1s")
	h.fill("ann", size)
	h.touch("ann")
	touched := time.Now()
	h.await("a checkpoint", func() bool { return h.hasCheckpoint("ann", touched) })
	before := h.stored("chunks")

	began := time.Now()
	for i := range copies {
		h.must(snakepit.CopySession(b.Context(), h.Client, "ann", fmt.Sprint("copy-", i)))
	}
	took := time.Since(began)

	if added := addedBytes(before, h.stored("chunks")); added > 0 {
		b.Errorf("the copies have added %d bytes of chunks", added)
	}
	var calls int
	h.must(h.call(fmt.Sprint("copy-", copies-1), "touch", nil, &calls))
	if calls != 2 {
		b.Errorf("the last copy counts %d calls, want 2", calls)
	}
	b.ReportMetric(milliseconds(took), "copies-ms")
}
