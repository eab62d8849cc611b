package release

import (
	"archive/zip"
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

//go:embed releases.txt
var list string

// Release is the full hash of a released commit.
type Release string

// All lists the releases, oldest first.
func All() []Release {
	var all []Release
	for line := range strings.Lines(list) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			all = append(all, Release(line))
		}
	}
	return all
}

// Newest is the last release.
func Newest() Release {
	all := All()
	return all[len(all)-1]
}

// String is the short hash, by which messages and subtests name the release.
func (r Release) String() string { return fmt.Sprintf("%.7s", string(r)) }

// Files reads the release's files from the clone at root.
func (r Release) Files(ctx context.Context, root string) (fs.FS, error) {
	var complaints bytes.Buffer
	git := exec.CommandContext(ctx, "git", "archive", "--format=zip", "-0", string(r)) //nolint:gosec // the hash is from releases.txt
	git.Dir, git.Stderr = root, &complaints
	archive, err := git.Output()
	if err != nil {
		return nil, fmt.Errorf("read release %s from the clone at %s: %w: %s\n"+
			"A shallow clone lacks it: `git fetch --unshallow` brings the whole history, `git fetch origin %s` the commit alone",
			r, root, err, bytes.TrimSpace(complaints.Bytes()), string(r))
	}
	return zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
}

// Tree returns a folder in the cache with the release's files. Callers must not change them.
func (r Release) Tree(ctx context.Context, root string) (string, error) {
	return r.Cached("tree", func(path string) error {
		files, err := r.Files(ctx, root)
		if err != nil {
			return err
		}
		return os.CopyFS(path, files)
	})
}

// Program returns the path of the release's program in the cache.
func (r Release) Program(ctx context.Context, root string) (string, error) {
	tree, err := r.Tree(ctx, root)
	if err != nil {
		return "", err
	}
	return r.Cached("snakepit-"+Toolchain(), func(path string) error {
		build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-o", path, "./cmd/snakepit") //nolint:gosec // the project's own packages
		build.Dir = tree
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build release %s: %w\n%s", r, err, out)
		}
		return nil
	})
}

// Toolchain returns the Go version. The names of cached builds include it, since programs that are compared must come
// from the same compiler.
func Toolchain() string { return strings.Fields(runtime.Version())[0] }

// Cached returns the path of the release's cache entry with this name. If the entry is missing,
// create first makes it, as a file or a folder, at the path that it's given.
func (r Release) Cached(name string, create func(path string) error) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find a cache for release %s; XDG_CACHE_HOME can name one: %w", r, err)
	}
	dir := filepath.Join(cache, "snakepit-releases", string(r))
	entry := filepath.Join(dir, name)
	if exists(entry) {
		return entry, nil
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", err
	}
	scratch, err := os.MkdirTemp(dir, ".new-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	made := filepath.Join(scratch, name)
	if err := create(made); err != nil {
		return "", err
	}
	// The rename of a folder fails if another process has made the same entry meanwhile.
	if err := os.Rename(made, entry); err != nil && !exists(entry) {
		return "", err
	}
	return entry, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
