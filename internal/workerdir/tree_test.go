//go:build unix

package workerdir_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/workerdir"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// nest makes folders inside each other, far beyond the longest path, with a link to outside in the last one.
func nest(t *testing.T, top string, depth int, outside string) {
	t.Helper()
	folder, err := os.OpenRoot(top)
	succeed(t, err)
	for range depth {
		succeed(t, folder.Mkdir("folder", 0o700))
		inner, err := folder.OpenRoot("folder")
		succeed(t, err, folder.Chmod("folder", 0o300), folder.Close())
		folder = inner
	}
	succeed(t, folder.Symlink(outside, "link"), folder.Close())
}

func TestDeepAndUnreadableTreeIsRemovedAndNoLinkIsFollowed(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), t.TempDir()
	succeed(t, os.WriteFile(filepath.Join(outside, "kept"), nil, 0o600))
	nest(t, dir, 1000, outside)
	if _, err := workerdir.Size(dir, 1<<30); !errors.Is(err, workerdir.ErrTooDeep) {
		t.Errorf("Size: %v", err)
	}
	succeed(t, workerdir.Remove(dir))
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the tree is left: %v", err)
	}
	_, err := os.Stat(filepath.Join(outside, "kept"))
	succeed(t, err)
}

func TestTrimRemovesOnlyWhatLiesTooDeep(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	nest(t, dir, 200, t.TempDir())
	_, err := workerdir.Trim(dir, 1<<30)
	succeed(t, err)
	if size, err := workerdir.Size(dir, 1<<30); size != 100*4096 || err != nil {
		t.Errorf("got %d and %v, want 100 folders", size, err)
	}
}

func TestSizeCountsEachEntryAndNothingBehindALink(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), t.TempDir()
	large := make([]byte, 100_000)
	succeed(t, os.WriteFile(filepath.Join(outside, "large"), large, 0o600), os.WriteFile(filepath.Join(dir, "large"), large, 0o600))
	nest(t, dir, 1, outside)
	size, err := workerdir.Size(dir, 1<<30)
	if want := int64(len(large) + 2*4096); size != want || err != nil {
		t.Errorf("got %d and %v, want %d", size, err, want)
	}
	if size, _ := workerdir.Size(dir, 5000); size <= 5000 {
		t.Errorf("got %d, which isn't above the limit", size)
	}
}
