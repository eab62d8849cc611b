package bucket

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/snakepit-go/snakepit/internal/jobstore"
)

func (n *node) backUpJobs(t *testing.T, store string) {
	t.Helper()
	n.cfg.WithJobs = func(_ context.Context, use func(io.Reader, int64) error) error {
		return use(strings.NewReader(store), int64(len(store)))
	}
	n.backUp(t, "")
}

func (w *world) restoreJobs(t *testing.T, name string) (*Backup, string, error) {
	t.Helper()
	b, err := Find(t.Context(), w.node(""), name)
	if err != nil {
		t.Fatal(err)
	}
	var store strings.Builder
	err = b.Read(t.Context(), func(_, _ int64) {}, func(f *File) error { return f.WriteJobs(&store) })
	return b, store.String(), err
}

func TestBackupThatLacksItsJobsIsRestoredOnlyByItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, older := newWorld(), strings.Repeat("older", maxChunk/2)
		n := w.node("registry")
		n.cfg.Keep = 2
		n.backUpJobs(t, older)
		n.backUpJobs(t, "newer")
		w.wantRestored(t, "registry")
		newest, store, err := w.restoreJobs(t, "")
		if store != "newer" || err != nil {
			t.Fatalf("%.20q, %v", store, err)
		}
		w.objects.Delete(newest.stored[fmt.Sprintf("%x", sha256.Sum256([]byte("newer")))][0].Key)
		if b, store, err := w.restoreJobs(t, ""); store != older || len(b.Skipped) != 1 || err != nil {
			t.Errorf("%.20q after %q, %v", store, b.Skipped, err)
		}
		if _, _, err := w.restoreJobs(t, newest.Name); !errors.Is(err, ErrJobsLost) {
			t.Errorf("by its name: %v", err)
		}
	})
}

func TestBackupOfADamagedStoreIsWrittenAndDisplacesNoWholeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		n := w.node("registry")
		n.cfg.Keep = 1
		n.backUpJobs(t, "sound")
		n.cfg.WithJobs = func(context.Context, func(io.Reader, int64) error) error { return jobstore.ErrDamaged }
		n.backUp(t, "")
		b, store, err := w.restoreJobs(t, "")
		if store != "sound" || len(b.Skipped) != 1 || err != nil {
			t.Fatalf("%q after %q, %v", store, b.Skipped, err)
		}
		name, flaw, _ := strings.Cut(b.Skipped[0], " ")
		if !strings.HasPrefix(flaw, "lacks the stored jobs") {
			t.Errorf("the newer backup %s", flaw)
		}
		if _, _, err := w.restoreJobs(t, name); !errors.Is(err, ErrJobsLost) {
			t.Errorf("by its name: %v", err)
		}
	})
}
