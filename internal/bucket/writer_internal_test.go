package bucket

import (
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestWriterThatFreezesAtAnyStepHarmsNoLaterBackup(t *testing.T) {
	for _, later := range []string{"old", "frozen", "new"} {
		for step, hasFrozen := int64(2), true; hasFrozen; step++ { // The first step takes the lock.
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				w.node("old").backUp(t, "")
				n, thaw := w.node("frozen"), make(chan struct{})
				var steps atomic.Int64
				n.onRequest = func() {
					if steps.Add(1) >= step {
						<-thaw
					}
				}
				n.onRegistry = n.onRequest
				var writing sync.WaitGroup
				writing.Go(func() { _, _ = n.Write(t.Context(), n.cfg.Dir, false, &Progress{}) })
				synctest.Wait()
				hasFrozen = steps.Load() >= step
				w.node(later).backUp(t, "")
				close(thaw)
				writing.Wait()
				w.wantRestored(t, later)
			})
		}
	}
}

func TestNodesWriteOneBackupAnIntervalAndOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		ctx, cancel := context.WithTimeout(t.Context(), 170*time.Minute)
		defer cancel()
		var running sync.WaitGroup
		var requests atomic.Int64
		for range 3 {
			n := w.node("same")
			n.cfg.Keep = 100
			n.onRequest = func() {
				if requests.Add(1) > 1 {
					t.Error("two backups are under way")
				}
				time.Sleep(2 * abandonedAfter)
				requests.Add(-1)
			}
			running.Go(func() { n.Run(ctx) })
			running.Go(func() { n.backUp(t, "") })
		}
		running.Wait()
		if all, _ := listIndexes(t.Context(), w.node("")); len(all) != 5 {
			t.Errorf("want three backups on demand and two on schedule, got %v", all)
		}
	})
}

func TestBackupWithoutTheCodeInForceIsNotWhole(t *testing.T) {
	w := newWorld()
	whole, partial := w.node("whole"), w.node("partial")
	whole.bundles, partial.bundles = []string{"earlier"}, []string{"in force"}
	whole.backUp(t, "")
	partial.backUp(t, "")
	partial.backUp(t, "")
	w.wantRestored(t, "whole")
	if got := whole.Warning(); !strings.Contains(got, "lacks the deployed code") {
		t.Errorf("the warning is %q", got)
	}
}

func TestNamedBackupIsRestoredWithoutItsDamagedCode(t *testing.T) {
	w := newWorld()
	n := w.node("sessions")
	n.bundles, n.code = []string{"in force"}, "code"
	n.backUp(t, "")
	for key, data := range w.objects.Range {
		if data, _ := data.([]byte); string(data) == n.code {
			w.objects.Store(key, []byte("cod!"))
		}
	}
	restore := func(name string) (*Backup, error) {
		b, err := Find(t.Context(), n, name)
		if err != nil {
			t.Fatal(err)
		}
		return b, b.Read(t.Context(), func(_, _ int64) {}, func(f *File) error {
			return f.EachBundle(func(_ string, archive io.Reader) error {
				_, err := io.ReadAll(archive)
				return err
			})
		})
	}
	b, err := restore("")
	if e := errdefs.Of(err); e == nil || e.Hint != salvageHint {
		t.Fatalf("without a name: %v", err)
	}
	if b, err = restore(b.Name); err != nil || len(b.LostBundles) != 1 {
		t.Errorf("by its name: %v, without %v", err, b.LostBundles)
	}
}

func TestCutIndexIsPassedOverAndANewerLayoutIsRefused(t *testing.T) {
	w := newWorld()
	n := w.node("whole")
	n.backUp(t, "")
	key := newIndexKey(0, 2)
	w.objects.Store(key, []byte(`{"format":1,"registry":[`))
	w.wantRestored(t, "whole")
	w.objects.Store(key, []byte(`{"chunks":"elsewhere","format":2}`))
	n.backUp(t, errdefs.VersionMismatch)
	if _, err := Find(t.Context(), n, ""); errdefs.ReasonOf(err) != errdefs.VersionMismatch {
		t.Errorf("a restore gets %v", err)
	}
}

type endlessStore struct{ Store }

func (endlessStore) List(_ context.Context, _ string, use func(Object) error) (err error) {
	for err == nil {
		err = use(Object{})
	}
	return err
}

func TestEndlessListingIsRefused(t *testing.T) {
	if _, err := Find(t.Context(), endlessStore{}, ""); errdefs.ReasonOf(err) != errdefs.PayloadTooLarge {
		t.Errorf("got %v", err)
	}
}
