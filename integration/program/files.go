package program

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Files names the project's regular files, relative to Root and with slashes. New files are among them,
// and ignored ones aren't. It needs Git only in a clone.
func Files(tb testing.TB) []string {
	tb.Helper()
	root := Root(tb)
	var names []string
	if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
		names = filesOfClone(tb, root)
	} else {
		names = filesOfArchive(tb, os.DirFS(root))
	}
	return slices.DeleteFunc(names, func(name string) bool { // Git also lists links, and removed files.
		info, err := os.Lstat(filepath.Join(root, name))
		return err != nil || !info.Mode().IsRegular()
	})
}

func filesOfClone(tb testing.TB, root string) []string {
	tb.Helper()
	git := exec.CommandContext(tb.Context(), "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	git.Dir, git.Stderr = root, os.Stderr
	listed, err := git.Output()
	if err != nil {
		tb.Fatalf("git ls-files: %v", err)
	}
	return strings.Split(strings.TrimSuffix(string(listed), "\x00"), "\x00")
}

// filesOfArchive knows what the project's .gitignore has: patterns for a name, and for a path from the root.
func filesOfArchive(tb testing.TB, tree fs.FS) []string {
	tb.Helper()
	ignored, err := fs.ReadFile(tree, ".gitignore")
	if err != nil {
		tb.Fatal(err)
	}
	patterns := strings.Fields(string(ignored))
	var names []string
	err = fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !isIgnored(name, patterns):
			names = append(names, name)
		case entry.IsDir():
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		tb.Fatal(err)
	}
	return names
}

func isIgnored(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		subject := path.Base(name)
		if strings.HasPrefix(pattern, "/") {
			subject = "/" + name
		}
		matches, _ := path.Match(strings.TrimSuffix(pattern, "/"), subject) // A bad pattern matches nothing.
		return matches
	})
}
