//go:build unix

package assembly

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyALinkOutOfAllReadablePathsIsFound(t *testing.T) {
	t.Parallel()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	shared, archive := filepath.Join(dir, "shared"), filepath.Join(dir, "shared-archive")
	outward := filepath.Join(shared, "sales", "old")
	err = errors.Join(err, os.MkdirAll(filepath.Dir(outward), 0o750), os.Mkdir(archive, 0o750),
		os.Symlink("sales", filepath.Join(shared, "inward")), os.Symlink("nowhere", filepath.Join(shared, "dangling")), os.Symlink(archive, outward))
	if err != nil {
		t.Fatal(err)
	}
	if link, target := linkOutOf(t.Context(), shared, []string{shared}); link != outward || target != archive {
		t.Errorf("found %q to %q", link, target)
	}
	if link, _ := linkOutOf(t.Context(), shared, []string{shared, archive}); link != "" {
		t.Errorf("with its target readable, found %q", link)
	}
}
