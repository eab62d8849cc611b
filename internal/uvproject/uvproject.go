// Package uvproject finds the uv project that code belongs to.
package uvproject

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/snakepit-go/snakepit/internal/files"
)

const (
	// LockFile is the name of uv's lock.
	LockFile = "uv.lock"

	projectFile = "pyproject.toml"
)

// Project is a folder with a pyproject.toml that uv has locked. The zero value stands for none.
type Project struct {
	Dir  string
	Root string // the folder with the lock: Dir, or the root of its workspace
}

// Around returns the project of the nearest pyproject.toml in or above the absolute folder code, if a uv.lock covers it.
// The search ends with the folder top, unless that is empty.
func Around(code, top string) Project {
	dir := Enclosing(code, top)
	if dir == "" {
		return Project{}
	}
	if has(dir, LockFile) {
		return Project{Dir: dir, Root: dir}
	}
	if dir == top {
		return Project{}
	}
	// uv looks for a workspace no further than the next project above.
	if root := nearest(filepath.Dir(dir), top); root != "" && isMember(dir, root) {
		return Project{Dir: dir, Root: root}
	}
	return Project{}
}

// Enclosing returns the folder of the pyproject.toml that Around starts from, locked or not; empty: there is none. Another
// user's project above code doesn't count, as in /tmp, since its build would run that user's code.
func Enclosing(code, top string) string {
	dir := nearest(code, top)
	if dir != "" && dir != code && !files.SameOwner(code, filepath.Join(dir, projectFile)) {
		return ""
	}
	return dir
}

// IsUnlocked reports whether a folder has a pyproject.toml, and no uv.lock covers it.
func IsUnlocked(dir string) bool { return has(dir, projectFile) && Around(dir, "").Dir == "" }

// nearest returns the first folder with a pyproject.toml on the way from dir up to top; empty: there is none.
func nearest(dir, top string) string {
	for ; !has(dir, projectFile); dir = filepath.Dir(dir) {
		if dir == top || dir == filepath.Dir(dir) {
			return ""
		}
	}
	return dir
}

func has(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

// isMember reports whether the lock in root lists the project in dir among its workspace's members. The source alone doesn't
// tell: a path dependency has the same ones.
func isMember(dir, root string) bool {
	relative, _ := filepath.Rel(root, dir)                // both are absolute
	lock, _ := os.ReadFile(filepath.Join(root, LockFile)) // a missing lock has no members
	members := regexp.MustCompile(`\[manifest\]\s+members *= *\[([^\]]*)\]`).FindSubmatch(lock)
	if members == nil {
		return false
	}
	local := regexp.MustCompile(`\bname *= *("[^"]+")\s+(?:version *=.*\s+)?source *= *\{ *(?:editable|virtual|directory) *= *"([^"]+)"`)
	return slices.ContainsFunc(local.FindAllSubmatch(lock, -1), func(found [][]byte) bool {
		return string(found[2]) == filepath.ToSlash(relative) && bytes.Contains(members[1], found[1])
	})
}
