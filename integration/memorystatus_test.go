//go:build integration

package integration_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// wantMemoryMetrics fails the test unless each metric snakepit_memory_NAME is within its two bounds.
func (o observed) wantMemoryMetrics(t *testing.T, want map[string][2]float64) {
	t.Helper()
	_, page := o.get(t, "/metrics")
	for name, bounds := range want {
		_, rest, _ := strings.Cut(page, "\nsnakepit_memory_"+name+" ")
		text, _, _ := strings.Cut(rest, "\n")
		if got, err := strconv.ParseFloat(text, 64); err != nil || got < bounds[0] || got > bounds[1] {
			t.Errorf("%s is %q, want %v to %v", name, text, bounds[0], bounds[1])
		}
	}
}

func TestCommandsAndMetricsFollowASessionsMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	h := &diaryHost{place: p}
	set := knobs("session_durability=async", "checkpoint_interval=1h", "max_session_memory=1MiB", "node=solo")
	h.server = p.serve(t, p.adapter(t, "diary.py"), append(set, "--data-dir", h.dataDir(), "-o", "json")...)
	o := observe(t, h.server)
	h.client = o.Client
	ann := h.session(t, "ann")
	sessions := func(args ...string) string {
		return p.must(t, append([]string{"sessions", "--data-dir", h.dataDir()}, args...)...)
	}
	shows := func(pattern string, args ...string) {
		t.Helper()
		if out := sessions(args...); !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("want %s in:\n%s", pattern, out)
		}
	}
	h.session(t, "plain").do("wait", map[string]any{"begun": p.dir + "/begun", "until": p.dir})
	shows(`EXPIRES\n`)
	web := doors{p, o}
	listed := web.ask(t.Context(), web.token(t, "--role", "read", "--data-dir", h.dataDir()), "GET /v1/sessions")
	if all := listed + sessions("-o", "json") + sessions("show", "plain"); !strings.Contains(listed, "plain") || strings.Contains(all, "memory") {
		t.Errorf("a session without memory: %s", all)
	}

	ann.add(1)
	shows(`memory +awake\ncheckpoint +none yet\n$`, "show", "ann")
	o.wantMemoryMetrics(t, map[string][2]float64{`sessions{state="awake"}`: {1, 1}, "unsaved_seconds": {1e-6, 3600}, "checkpoints_total": {0, 0}})

	ann.do("hide_lock", nil)
	ann.copyTo("copy")
	shows(`memory +asleep\ncheckpoint +15\d(\.\d)? KiB, .*\ncopies +1, on solo\ntrouble +1 key can't be pickled\n$`, "show", "copy")
	o.wantMemoryMetrics(t, map[string][2]float64{
		`sessions{state="awake"}`: {1, 1}, `sessions{state="asleep"}`: {1, 1}, "unsaved_seconds": {0, 0}, "unpicklable_sessions": {2, 2},
		"checkpoints_total": {1, 1}, "checkpoint_bytes": {320e3, 340e3}, "written_bytes_total": {160e3, 170e3},
		"store_bytes": {160e3, 200e3}, "store_checkpoints": {1, 1}, "store_chunks": {1, 4}, "wakes_total": {0, 0},
	})

	ann.do("fill", map[string]any{"size": 2 << 20})
	if err := h.client.CopySession(t.Context(), "ann", "too-large"); err == nil {
		t.Error("a session was copied without a checkpoint of its last call")
	}
	o.wantMemoryMetrics(t, map[string][2]float64{"failed_checkpoints_total": {1, 100}, "unsaved_seconds": {1e-6, 3600}})

	details, err := h.client.SessionDetails(t.Context(), "ann")
	if err != nil {
		t.Fatal(err)
	}
	if err := h.client.KillWorker(t.Context(), details.GetStatus().GetWorker()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the list shows no loss", func() bool { return regexp.MustCompile(`\nann .* asleep .* 1 call lost`).MatchString(sessions()) })
	shows(`"lost_calls": 1\b`, "-o", "json")
	ann.read()
	o.wantMemoryMetrics(t, map[string][2]float64{"lost_calls_total": {1, 1}, "uncounted_losses_total": {0, 0}, "wakes_total": {1, 1}})
}
