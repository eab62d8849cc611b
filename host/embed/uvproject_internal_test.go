//go:build unix

package embed

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestProjectAboveAnAdapterCountsWithALockAndTheSameOwner(t *testing.T) {
	t.Parallel()
	project := t.TempDir()
	code, file := filepath.Join(project, "src", "shop"), filepath.Join(project, "pyproject.toml")
	if err := errors.Join(os.MkdirAll(code, 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if got := uvProjectAround(code); got != "" {
		t.Errorf("without a lock: %s", got)
	}
	if err := os.WriteFile(filepath.Join(project, "uv.lock"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := uvProjectAround(code); got != project {
		t.Errorf("with a lock: %q", got)
	}
	// The stranger is root, or whoever root gives the file to.
	if os.Chown(file, os.Geteuid()+1, -1) != nil {
		if err := errors.Join(os.Remove(file), os.Symlink("/etc/passwd", file)); err != nil {
			t.Fatal(err)
		}
	}
	if got := uvProjectAround(code); got != "" {
		t.Errorf("another user's project: %s", got)
	}
}
