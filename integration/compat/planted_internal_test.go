//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestRemovalOfWhatOnlyTheSecondReleaseHasIsRed compares the real releases with the working tree,
// from which an overlay takes a Go package's files, and with a copy of the SDK that lacks a module.
func TestRemovalOfWhatOnlyTheSecondReleaseHasIsRed(t *testing.T) {
	slow.Test(t)
	root := repository(t)
	olds, err := baselines(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	emptyPackage(t, filepath.Join(root, "host", "snakepittest"))
	libraries, err := compareLibraries(t.Context(), root, olds)
	if err != nil {
		t.Fatal(err)
	}
	python, err := comparePython(t.Context(), root, sdkWithout(t, "snakepit/subprocess.py"), olds)
	if err != nil {
		t.Fatal(err)
	}
	for name, found := range map[string]findings{"go host/snakepittest.Start": libraries, "python snakepit.subprocess": python} {
		text, ok := report(found)
		if ok || !strings.Contains(text, "e02d026 "+name+"\n") || strings.Contains(text, "befe254 "+name) {
			t.Errorf("%s is a loss of e02d026 alone, but the report is:\n%s", name, text)
		}
	}
}

// emptyPackage makes the go command see nothing but the package clause in a folder's Go files.
func emptyPackage(t *testing.T, dir string) {
	t.Helper()
	scratch := folder(t, map[string]string{"empty.go": "package " + filepath.Base(dir) + "\n"})
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	replaced := map[string]string{}
	for _, file := range files {
		replaced[file] = filepath.Join(scratch, "empty.go")
	}
	overlay := filepath.Join(scratch, "overlay.json")
	if err := write(overlay, map[string]any{"Replace": replaced}); err != nil {
		t.Fatal(err)
	}
	flags, err := output(t.Context(), dir, "go", "env", "GOFLAGS")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOFLAGS", strings.TrimSpace(string(flags))+" -overlay="+overlay)
}

// sdkWithout returns a tree with a copy of the SDK that lacks one file.
func sdkWithout(t *testing.T, file string) string {
	t.Helper()
	original := filepath.Join(repository(t), "python")
	project, err := os.ReadFile(filepath.Join(original, "pyproject.toml"))
	if err != nil {
		t.Fatal(err)
	}
	tree := folder(t, map[string]string{"python/pyproject.toml": string(project)})
	source := filepath.Join(tree, "python", "src")
	if err := os.CopyFS(source, os.DirFS(filepath.Join(original, "src"))); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(source, filepath.FromSlash(file))); err != nil {
		t.Fatal(err)
	}
	return tree
}
