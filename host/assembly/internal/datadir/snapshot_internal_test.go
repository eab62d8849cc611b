//go:build linux

package datadir

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func wantNothingUnfinished(t *testing.T, dir string) {
	t.Helper()
	if left, _ := filepath.Glob(filepath.Join(dir, ".[sr]*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestSnapshotLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	for _, killed := range []string{snapshotPrefix + "1", stagingFolder} {
		if err := os.MkdirAll(filepath.Join(dir, killed, "jobs"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	d := mustOpen(t, dir)
	defer mustClose(t, d)
	wantNothingUnfinished(t, dir)

	var failure error
	write := func(path string) (bool, error) {
		return true, errors.Join(os.WriteFile(path, []byte("jobs"), 0o600), failure)
	}
	s, err := d.OpenSnapshot(write)
	if err != nil {
		t.Fatal(err)
	}
	wantNothingUnfinished(t, dir)
	if text, err := io.ReadAll(s); string(text) != "jobs" || s.Size != 4 || errors.Join(err, s.Close()) != nil {
		t.Errorf("%q of %d bytes, %v", text, s.Size, err)
	}
	failure = errors.New("no room")
	if _, err := d.OpenSnapshot(write); !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
	wantNothingUnfinished(t, dir)
}

func TestJobsAreSetAsideOnlyForOtherJobs(t *testing.T) {
	dir := t.TempDir()
	replace := func(jobs string, hasRegistry bool) (Folders, error) {
		return Replace(dir, func(_, next Folders) (err error) {
			if hasRegistry {
				err = os.Mkdir(next.Registry, 0o700)
			}
			if jobs == "" {
				return err
			}
			return errors.Join(err, WriteJobStore(next.Jobs, func(w io.Writer) error {
				_, err := io.WriteString(w, jobs)
				return err
			}))
		})
	}
	for _, step := range []struct {
		jobs, want, wantAside string
		hasRegistry           bool // without one, the swap fails halfway
	}{{"first", "first", "", true}, {"", "first", "", true}, {"second", "first", "", false}, {"second", "second", "first", true}} {
		aside, err := replace(step.jobs, step.hasRegistry)
		got, gotAside := readWord(foldersIn(dir).Jobs, "jobs.db"), readWord(aside.Jobs, "jobs.db")
		if got != step.want || gotAside != step.wantAside || (err == nil) != step.hasRegistry {
			t.Errorf("%+v: the store has %q, and %q is aside; %v", step, got, gotAside, err)
		}
		wantNothingUnfinished(t, dir)
	}
}
