//go:build integration && linux

package hostbench_test

import (
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
)

// shape is what a session of remembered.py holds. Its name is that of the session, and of its figures.
type shape struct {
	name     string
	messages int
	value    string
	size     int
}

func (h *host) hold(s shape) {
	h.b.Helper()
	h.must(h.call(s.name, "fill", map[string]any{"messages": s.messages, "shape": s.value, "size": program.Shrunk(s.size)}, nil))
}

// timer returns the time of one run.
type timer func() time.Duration

func (h *host) work(session string, changes bool) timer {
	return func() time.Duration {
		began := time.Now()
		h.must(h.call(session, "work", map[string]any{"changes": changes}, nil))
		return time.Since(began)
	}
}

// inTool is a tool that times itself.
func (h *host) inTool(session, tool string, args map[string]any) timer {
	return func() time.Duration {
		var seconds float64
		h.must(h.call(session, tool, args, &seconds))
		return time.Duration(seconds * float64(time.Second))
	}
}

// inTurns returns the median of each timer, in milliseconds. The timers take turns of a few runs, of which the first doesn't count.
func inTurns(timers map[string]timer) map[string]float64 {
	const runs = 6
	times := map[string][]time.Duration{}
	for range rounds {
		for name, run := range timers {
			run()
			for range runs {
				times[name] = append(times[name], run())
			}
		}
	}
	medians := map[string]float64{}
	for name, all := range times {
		medians[name] = milliseconds(program.Median(all))
	}
	return medians
}

// BenchmarkRemembered times a call that appends a message, and one that only reads, by what else the session holds.
func BenchmarkRemembered(b *testing.B) {
	program.NeedMemory(b, int64(program.Shrunk(6*gib)))
	h := serve(b, "testdata/remembered.py", program.Shrunk(3*gib))
	unwatched := serve(b, "testdata/remembered.py", program.Shrunk(2*gib), "env=REFUSE_USERFAULTFD=1")
	unwatched.hold(shape{"huge", 4, "array", gib})
	folder := map[string]any{"folder": h.dir}
	timers := map[string]timer{
		"by hand": h.inTool("small", "by_hand", folder), "messages by hand": h.inTool("messages", "by_hand", folder),
		"unwatched": unwatched.work("huge", true), "one pass": unwatched.inTool("huge", "one_pass", nil),
	}
	shapes := []shape{
		{"small", 4, "nothing", 0},
		{"messages", 4000, "nothing", 0},
		{"large", 4, "array", 100 * mib},
		{"huge", 4, "array", gib},
		{"pandas", 4, "pandas", 100 * mib},
		{"polars", 4, "polars", 100 * mib},
		{"forest", 4, "forest", 100 * mib},
		{"tensor", 4, "tensor", 100 * mib},
		{"small-arrays", 4, "small-arrays", 8 * mib},
	}
	for _, s := range shapes {
		h.hold(s)
		timers[s.name+"-change"], timers[s.name+"-read"] = h.work(s.name, true), h.work(s.name, false)
	}
	ms := inTurns(timers)
	for _, s := range shapes {
		b.ReportMetric(ms[s.name+"-change"], s.name+"-change-ms")
		b.ReportMetric(ms[s.name+"-read"], s.name+"-read-ms")
	}
	b.ReportMetric(ms["small-change"]/ms["by hand"], "small/by-hand")
	b.ReportMetric(ms["messages-change"]/ms["messages by hand"], "messages/by-hand")
	b.ReportMetric(ms["large-change"]/ms["small-change"], "large/small")
	b.ReportMetric(ms["huge-change"]/ms["small-change"], "huge/small")
	b.ReportMetric(ms["unwatched"]/ms["one pass"], "unwatched/pass")
}
