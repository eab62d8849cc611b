//go:build unix

package workerdir_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/workerdir"
)

// linked makes a run folder with one worker, whose link leads to a folder of this name elsewhere.
// That folder holds a read-only one.
func linked(t *testing.T, name string) (run, worker, target string) {
	t.Helper()
	run, target = filepath.Join(t.TempDir(), "run"), filepath.Join(t.TempDir(), name)
	worker = filepath.Join(run, "worker")
	locked := filepath.Join(target, "locked")
	if err := errors.Join(
		os.MkdirAll(worker, 0o700), os.MkdirAll(filepath.Join(locked, "inner"), 0o700),
		os.Chmod(locked, 0o400), os.Symlink(target, workerdir.ScratchLink(worker)),
	); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(locked, 0o700) })
	return run, worker, target
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func TestScratchFoldersGoWithTheirWorkersFolder(t *testing.T) {
	t.Parallel()
	run, worker, scratch := linked(t, "snakepit-scratch-1")
	if err := workerdir.Remove(worker); err != nil || exists(worker) || exists(scratch) || !exists(run) {
		t.Errorf("%v; left: worker %t, scratch %t, run %t", err, exists(worker), exists(scratch), exists(run))
	}
}

func TestScratchFoldersGoWithTheRunFolder(t *testing.T) {
	t.Parallel()
	run, _, scratch := linked(t, "snakepit-scratch-1")
	if err := workerdir.RemoveRun(run); err != nil || exists(run) || exists(scratch) {
		t.Errorf("%v; left: run %t, scratch %t", err, exists(run), exists(scratch))
	}
}

func TestLinkToAnotherFolderIsNotFollowed(t *testing.T) {
	t.Parallel()
	_, worker, other := linked(t, "documents")
	if err := workerdir.Remove(worker); err != nil || exists(worker) || !exists(other) {
		t.Errorf("%v; left: worker %t, the other folder %t", err, exists(worker), exists(other))
	}
}
