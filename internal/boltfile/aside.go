package boltfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/files"
)

// keepAside is how many torn files are kept. That's enough to examine what happened,
// and bounds the space if a disk damages the file at every start.
const keepAside = 5

const asideMark = ".torn-"

// SetAside renames a torn file to path + ".torn-<n>" and returns that name. The highest
// number is the newest. Five files are kept, and the oldest is removed. The new name is
// durable on return.
//
// The caller must hold a lock that keeps other processes from the file. [Open] calls it
// under the file's own lock.
func SetAside(path string) (string, error) {
	taken, err := asideNumbers(path)
	if err != nil {
		return "", err
	}
	next := 1
	if len(taken) > 0 {
		next = taken[len(taken)-1] + 1
	}
	aside := asideName(path, next)
	if err := os.Rename(path, aside); err != nil {
		return "", err
	}
	for _, n := range taken[:max(0, len(taken)+1-keepAside)] {
		if err := os.Remove(asideName(path, n)); err != nil {
			return aside, err
		}
	}
	return aside, SyncDir(filepath.Dir(path))
}

func asideName(path string, n int) string { return path + asideMark + strconv.Itoa(n) }

// asideNumbers are the numbers in use, sorted.
func asideNumbers(path string) ([]int, error) {
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return nil, fmt.Errorf("set %s aside: %w", path, err)
	}
	var taken []int
	for _, e := range entries {
		suffix, ok := strings.CutPrefix(e.Name(), filepath.Base(path)+asideMark)
		if n, err := strconv.Atoi(suffix); ok && err == nil && n > 0 && strconv.Itoa(n) == suffix {
			taken = append(taken, n)
		}
	}
	slices.Sort(taken)
	return taken, nil
}

// SyncDir makes durable what was made, renamed and removed in a folder.
func SyncDir(dir string) error { return files.SyncDir(dir) }
