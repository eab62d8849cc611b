//go:build integration && unix

package releases_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func readFile(t *testing.T, files fs.FS, name string) []byte {
	t.Helper()
	content, err := fs.ReadFile(files, name)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func copyFile(t *testing.T, from fs.FS, name, tree string) {
	t.Helper()
	info, err := fs.Stat(from, name)
	if err != nil {
		t.Fatal(err)
	}
	target := filepath.Join(tree, name)
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(target, readFile(t, from, name), info.Mode().Perm()|0o600); err != nil {
		t.Fatal(err)
	}
}
