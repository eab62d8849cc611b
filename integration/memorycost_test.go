//go:build integration

package integration_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// contentsOf returns a digest of the files in some folders of a data directory.
func contentsOf(t *testing.T, dataDir string, folders ...string) string {
	t.Helper()
	digest := sha256.New()
	for _, folder := range folders {
		err := filepath.WalkDir(filepath.Join(dataDir, folder), func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			digest.Write(fmt.Append(nil, path, sha256.Sum256(content)))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return string(digest.Sum(nil))
}

func TestReadStoresNothingAndAChangeOneSmallEntry(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	h := &diaryHost{place: p}
	h.server = p.serve(t, p.adapter(t, "diary.py"), append(knobs(), "--data-dir", h.dataDir(), "-o", "json")...)
	o := observe(t, h.server)
	h.client = o.Client
	const size, calls = 8 << 20, 20
	d := h.session(t, "ann")
	d.do("begin_with", map[string]any{"size": size})
	files := contentsOf(t, h.dataDir(), "memory")
	var entries []int
	for entry := range calls {
		d.add(entry)
		entries = append(entries, entry)
	}
	o.wantMemoryMetrics(t, map[string][2]float64{
		"written_bytes_total": {size, size + 200e3 + calls*6e3}, "tool_seconds_total": {1e-6, 60}, "checkpoint_seconds_total": {1e-6, 60},
	})
	if contentsOf(t, h.dataDir(), "memory") != files {
		t.Error("small changes have written to the store")
	}

	all := contentsOf(t, h.dataDir(), "memory", "registry")
	for range calls {
		d.want(entries...)
	}
	if contentsOf(t, h.dataDir(), "memory", "registry") != all {
		t.Error("calls that only read have written to the disk")
	}
	killWorker(t, d.read().PID)
	d.want(entries...)
}

func TestTraceTellsACheckpointFromItsTool(t *testing.T) {
	t.Parallel()
	p, c := newPlace(t), newCollector(t)
	h := p.diaryHost(t, "trace_ratio=1", "otlp_interval=100ms", "otlp_endpoint="+c.httpURL)
	h.session(t, "ann").add(1)
	call := c.await(t, "the call's span", spanNamed("add"))
	childNamed := func(name string) exportedSpan {
		return c.await(t, name, func(s exportedSpan) bool {
			return s.GetName() == name && bytes.Equal(s.GetParentSpanId(), call.GetSpanId())
		})
	}
	run, checkpoint := childNamed("run"), childNamed("checkpoint")
	if checkpoint.GetStartTimeUnixNano() < run.GetStartTimeUnixNano() || checkpoint.GetEndTimeUnixNano() < run.GetEndTimeUnixNano() {
		t.Errorf("the run is %v, and its checkpoint %v", run, checkpoint)
	}
}

func TestPatchedMemoryGetsItsLostFilesAgainBeforeItLeavesItsWorker(t *testing.T) {
	t.Parallel()
	h := newPlace(t).diaryHost(t)
	d := h.session(t, "ann")
	d.add(1, 2)
	for _, file := range storedFiles(h.dataDir()) {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	d.add(3)
	if err := h.client.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	d.want(1, 2, 3)
}

func TestOnlyABackupWithMemoryHasItsPatches(t *testing.T) {
	t.Parallel()
	const text = "xxxxxxxxxxxxxxxxxxxx"
	h := newPlace(t).diaryHost(t)
	for _, size := range []int{1, len(text)} {
		h.session(t, "ann").do("fill_with_text", map[string]any{"size": size})
	}
	for _, hasMemory := range []bool{true, false} {
		path := filepath.Join(h.place.dir, fmt.Sprint(hasMemory))
		h.place.must(t, "cluster", "backup", path, fmt.Sprint("--memory=", hasMemory), "--data-dir", h.dataDir())
		if backup, err := os.ReadFile(path); err != nil || bytes.Contains(backup, []byte(text)) != hasMemory {
			t.Errorf("with --memory=%t, the backup has %q, %v", hasMemory, backup, err)
		}
	}
}

func TestOldPatchesLeaveTheRegistry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const sessions, size = 700, 30_000 // Together that is more than half of what a node's patches may take.
	h := newPlace(t).diaryHost(t, "orphan_grace=0")
	forAll := func(do func(d diarist, size int) error) {
		t.Helper()
		var callers errgroup.Group
		callers.SetLimit(8)
		for i := range sessions {
			callers.Go(func() error { return do(h.session(t, fmt.Sprint("s", i)), size+i) }) // Equal memories would share a chunk.
		}
		if err := callers.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	forAll(func(d diarist, _ int) error { return d.try("fill_with_text", map[string]any{"size": 1}) })
	forAll(func(d diarist, size int) error { return d.try("fill_with_text", map[string]any{"size": size}) })
	eventually(t, "the store gets no folded patches", func() bool {
		var stored int64
		for _, path := range append(storedFiles(h.dataDir()), filepath.Join(h.dataDir(), "memory", "journal")) {
			content, _ := os.ReadFile(path)
			stored += int64(bytes.Count(content, []byte("x")))
		}
		return stored >= sessions/4*size
	})
	h.stop(t, syscall.SIGKILL)
	h.start(t)
	forAll(func(d diarist, size int) error {
		if got := d.read(); !slices.Equal(got.Entries, []int{size}) || got.Loss != nil {
			return fmt.Errorf("session %s has %+v", d.session, got)
		}
		return nil
	})
}
