package bucket

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restored returns a node of a new cluster, which has a copy of n's registry.
func (n *node) restored(name string) *node {
	registry := newWorld()
	registry.records = maps.Clone(n.registry.records)
	next := n.world.node(name)
	next.registry, next.cluster, next.generation = registry, name, n.generation+1
	return next
}

// restarted returns another node of n's cluster, or n after a restart.
func (n *node) restarted() *node {
	next := n.world.node(n.content)
	next.registry, next.cluster, next.generation, next.cfg.Keep = n.registry, n.cluster, n.generation, n.cfg.Keep
	return next
}

func (w *world) keys(folder string) (keys []string) {
	_ = w.node("").List(context.Background(), folder, func(o Object) error {
		keys = append(keys, o.Key)
		return nil
	})
	slices.Sort(keys)
	return keys
}

func (w *world) wantKept(t *testing.T, keys []string, want bool) {
	t.Helper()
	for _, key := range keys {
		if _, isKept := w.objects.Load(key); isKept != want {
			t.Errorf("%s is kept: %t", key, isKept)
		}
	}
}

func (w *world) newest(t *testing.T) entry {
	t.Helper()
	indexes, _ := listIndexes(t.Context(), w.node(""))
	e, err := newHistory(w.node(""), indexes).next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// forgetInterval makes the newest index that of a release which doesn't record its interval.
func (w *world) forgetInterval(t *testing.T) {
	t.Helper()
	e := w.newest(t)
	e.Interval = 0
	text, _ := json.Marshal(e.index)
	w.objects.Store(e.key, text)
}

func TestPrefixPassesOnlyToARestoredCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		first, empty := w.node("first"), w.node("")
		empty.registry, empty.generation = newWorld(), 2
		first.backUp(t, "")
		restored, twin := first.restored("restored"), first.restored("twin")
		restored.content = strings.Repeat("restored", maxChunk/3)
		restored.backUp(t, "")
		twin.backUp(t, errdefs.WrongCluster)
		empty.backUp(t, errdefs.WrongCluster)
		time.Sleep(2 * time.Hour)
		restored.backUp(t, "")
		for _, n := range []*node{first, twin, empty} {
			n.backUp(t, errdefs.WrongCluster)
		}
		w.wantRestored(t, restored.content)
	})
}

func TestRestoredClusterDeletesNothingUntilItsPredecessorHasMissedTwoIntervals(t *testing.T) {
	const week = 7 * 24 * time.Hour
	for name, tc := range map[string]struct {
		hasSchedule, isEarlierRelease bool
		gap, wait                     time.Duration // between the predecessor's two backups; until it's replaced
	}{
		"on a schedule":                {true, false, week, 2 * time.Hour},
		"on demand":                    {false, false, time.Second, 48 * time.Hour},
		"on demand, once a week":       {false, false, week, 2 * week},
		"an earlier release":           {true, true, time.Second, 2 * time.Minute},
		"an earlier release, each day": {false, true, 24 * time.Hour, 48 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				first := w.node("first")
				first.cfg.Keep = 2
				if !tc.hasSchedule {
					first.cfg.Dir = files.BucketURL{}
				}
				first.backUp(t, "")
				time.Sleep(tc.gap)
				first.backUp(t, "")
				if tc.isEarlierRelease {
					w.forgetInterval(t)
				}
				before, restored := w.keys(""), first.restored("restored")
				restored.cfg.Interval = time.Minute
				restored.backUp(t, "")
				w.wantRestored(t, "restored")

				time.Sleep(tc.wait - time.Second)
				restored = restored.restarted()
				restored.backUp(t, "")
				w.wantKept(t, before, true)
				if all := w.keys(indexFolder); len(all) != 3 {
					t.Errorf("want one backup beside those of the predecessor, got %v", all)
				}
				time.Sleep(time.Second)
				restored.backUp(t, "")
				w.wantKept(t, before, false)
				w.wantRestored(t, "restored")
			})
		})
	}
}

func TestPredecessorThatWritesAgainKeepsThePrefix(t *testing.T) {
	for keep := 1; keep <= 3; keep++ {
		for writer := range 2 { // The first cluster, or the one between it and the last.
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				line := []*node{w.node("production")}
				line[0].cfg.Keep, line[0].cluster = keep, "" // A host by itself has no cluster.
				line[0].backUp(t, "")
				own := w.keys(indexFolder)
				for _, name := range []string{"rehearsal", "its rehearsal"} {
					n := line[len(line)-1].restored(name)
					n.cfg.Interval = time.Second
					n.backUp(t, "")
					line = append(line, n)
				}
				time.Sleep(time.Hour)
				line[2].backUp(t, "")
				w.wantKept(t, own, true)

				line[writer].backUp(t, "")
				w.wantKept(t, own, keep > 1 || writer > 0)
				for range 2 {
					for _, n := range line[writer+1:] {
						n.restarted().backUp(t, errdefs.WrongCluster)
					}
					time.Sleep(100 * time.Hour)
				}
				w.wantRestored(t, line[writer].content)
			})
		}
	}
}

func TestRehearsalFailsNoBackupThatIsUnderWay(t *testing.T) {
	w := newWorld()
	production := w.node("first")
	production.backUp(t, "")
	rehearsal := production.restored("rehearsal")
	production.content = "second"
	production.onPut = sync.OnceFunc(func() { rehearsal.backUp(t, "") })
	production.backUp(t, "")
	w.wantRestored(t, "second")
}

func TestRestoreNeverFallsBackToAnAbandonedRehearsal(t *testing.T) {
	w := newWorld()
	production := w.node("whole")
	production.cfg.Keep = 3
	production.backUp(t, "")
	production.restored("rehearsal").backUp(t, "")
	production.content, production.bundles = "without code", []string{"in force"}
	for range 4 {
		production.backUp(t, "")
		w.wantRestored(t, "whole")
	}
}

// An earlier release writes if its key sorts last, and the newest index has its lineage and its cluster or none.
func TestProvisionalBackupLeavesThePrefixOpenToAnEarlierRelease(t *testing.T) {
	w := newWorld()
	production := w.node("production")
	production.backUp(t, "")
	last := w.newest(t)
	production.restored("rehearsal").backUp(t, "")
	got := w.newest(t)
	if !indexKey.MatchString(got.key) || got.key <= last.key || got.key >= newIndexKey(0, 2) {
		t.Errorf("%s doesn't sort between %s and the next backup", got.key, last.key)
	}
	if got.Format != 1 || got.Lineage != last.Lineage || got.Cluster != "" || got.Generation != 1 {
		t.Errorf("the index is %+v", got.index)
	}
}
