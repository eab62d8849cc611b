//go:build integration

package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// copyTo copies the session, and returns a caller of the copy.
func (d diarist) copyTo(id string) diarist {
	d.t.Helper()
	if err := snakepit.CopySession(d.t.Context(), d.client, d.session, id); err != nil {
		d.t.Fatal(err)
	}
	d.session = id
	return d
}

func TestCopiesShareChunksAndNothingElse(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	h := p.diaryHost(t, "session_durability=async", "checkpoint_interval=1h")
	ann := h.session(t, "ann")
	ann.add(1)
	ann.do("add_with_state", map[string]any{"entry": 2})
	first := ann.copyTo("first")
	stored := storedFiles(h.dataDir())
	if out := p.must(t, "sessions", "copy", "ann", "second", "--data-dir", h.dataDir()); out != "copied session=ann to=second\n" {
		t.Errorf("the command has printed %q", out)
	}
	second, third := h.session(t, "second"), first.copyTo("third")
	if now := storedFiles(h.dataDir()); len(stored) == 0 || !slices.Equal(now, stored) {
		t.Errorf("further copies have made %v of %v", now, stored)
	}

	ann.add(3)
	first.add(4)
	second.add(5)
	ann.want(1, 2, 3)
	if err := h.client.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	first.want(1, 2, 4)
	second.want(1, 2, 5)
	third.want(1, 2)

	audit, _ := os.ReadFile(filepath.Join(h.dataDir(), "audit.log"))
	if !strings.Contains(string(audit), `"CopySession","outcome":"ok","session":"ann","to":"second"`) || strings.Contains(string(audit), "first") {
		t.Errorf("the audit log must have the operator's copy alone: %s", audit)
	}
	if o := p.run(t, "sessions", "copy", "firs", "x", "--data-dir", h.dataDir()); !strings.Contains(o.stderr, "did you mean first?") {
		t.Errorf("%+v", o)
	}
}

func TestCopyIsToldWhatItsSourceHasLost(t *testing.T) {
	t.Parallel()
	ann := newPlace(t).diaryHost(t, "session_durability=async", "checkpoint_interval=1h").session(t, "ann")
	ann.add(1)
	ann.copyTo("early")
	ann.add(2)
	killWorker(t, ann.read().PID)
	for _, d := range []diarist{ann.copyTo("late"), ann} {
		if got := d.read(); !slices.Equal(got.Entries, []int{1}) || got.Loss == nil || got.Loss.Calls != 2 || !got.Loss.IsExact {
			t.Errorf("%s has %v and the loss %+v", d.session, got.Entries, got.Loss)
		}
	}
}

func TestAnyNodeCopiesASessionAndShowsItsMemory(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	nodes := newPlace(t).diaryCluster(t, "session_durability=async", "checkpoint_interval=1h")
	ann := diaristOn(t, nodes[0], "ann")
	ann.add(1)
	if _, err := ann.client.MoveSession(t.Context(), "ann", nodes[1].ID); err != nil {
		t.Fatal(err)
	}
	ann.add(2)
	elsewhere := diaristOn(t, nodes[2], "ann")
	elsewhere.copyTo("ann-2")
	details, err := elsewhere.client.SessionDetails(t.Context(), "ann-2")
	if s := details.GetStatus(); err != nil || s.GetNode() != nodes[1].ID || !s.GetMemory().GetAsleep() || len(s.GetMemory().GetNodes()) < 2 {
		t.Errorf("the copy is %v, %v", s, err)
	}
	if _, err := ann.client.MoveSession(t.Context(), "ann-2", nodes[0].ID); err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]errdefs.Reason{"ann": errdefs.Exists, "absent": errdefs.SessionNotFound} {
		if err := elsewhere.client.CopySession(t.Context(), from, "ann-2"); errdefs.ReasonOf(err) != want || errdefs.MayHaveRun(err) {
			t.Errorf("from %s: %v, want %s", from, err, want)
		}
	}
	copied := diaristOn(t, nodes[1], "ann-2")
	copied.add(3)
	ann.want(1, 2)
	if err := ann.client.CloseSession(t.Context(), "ann"); err != nil {
		t.Fatal(err)
	}
	copied.want(1, 2, 3)
}

func TestCopiesOfABusyConcurrentSessionAreOfOneMoment(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	busy := newPlace(t).diaryHost(t, "slots=4").session(t, "busy", snakepit.Concurrent())
	busy.do("add_twice", map[string]any{"entry": 1})
	var callers sync.WaitGroup
	defer callers.Wait()
	for range 3 {
		callers.Go(func() {
			for range 30 {
				if err := busy.try("add_twice", map[string]any{"entry": 1}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for i := range 10 {
		before := len(busy.read().Entries)
		if got := busy.copyTo(fmt.Sprint("copy-", i)).read(); len(got.Entries)%2 != 0 || len(got.Entries) < before || got.Loss != nil {
			t.Errorf("copy %d has %d entries and the loss %+v, after %d entries", i, len(got.Entries), got.Loss, before)
		}
	}
}

func TestCopyOfAMemoryThatHasOnlyWokenTakesNoCheckpoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	o := observe(t, p.serve(t, p.adapter(t, "diary.py"), append(knobs("session_durability=async", "checkpoint_interval=1h"), "-o", "json")...))
	ann := diarist{t: t, client: o.Client, session: "ann"}
	ann.add(1)
	woken := ann.copyTo("woken")
	if err := woken.try("fill", map[string]any{"size": "none"}); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Fatalf("the call that only wakes the session: %v", err)
	}
	last := woken.copyTo("last")
	o.wantMemoryMetrics(t, map[string][2]float64{"wakes_total": {1, 1}, "checkpoints_total": {1, 1}})
	last.want(1)
}
