package workerdir_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/workerdir"
)

func TestRefreshMakesOnlyTheHostsFilesLookUsed(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	run := t.TempDir()
	dir := filepath.Join(run, "worker")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	private, err := workerdir.MakePrivate(dir)
	foreign := filepath.Join(t.TempDir(), "foreign")
	err = errors.Join(err, os.Symlink(foreign, filepath.Join(private.Files(), "link")))
	isOurs := map[string]bool{filepath.Join(run, "lock"): true, filepath.Join(private.Files(), "notes"): true, foreign: false}
	old := time.Unix(1e9, 0)
	for path := range isOurs {
		err = errors.Join(err, os.WriteFile(path, nil, 0o600), os.Chtimes(path, old, old))
	}
	if err != nil {
		t.Fatal(err)
	}
	workerdir.Refresh(t.Context(), run)
	for path, want := range isOurs {
		var st syscall.Stat_t
		if err := syscall.Stat(path, &st); err != nil || (st.Atim.Sec > 1e9) != want || st.Mtim.Sec != 1e9 {
			t.Errorf("%s was read at %d and written at %d (%v); want it refreshed: %v", path, st.Atim.Sec, st.Mtim.Sec, err, want)
		}
	}
}
