package datadir

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// The limits for the logs of all ended workers together.
const (
	maxAge   = 30 * 24 * time.Hour
	maxBytes = 256 << 20
	maxFiles = 1000
)

// logName has the id of a worker or of a forkserver as its group.
var logName = regexp.MustCompile(`^(.+-[0-9a-f]{8}-\d+|forkserver@.+-[0-9a-f]{8})\.log(?:\.1)?$`)

// dated matches the names of other programs' logs, such as backup-20260131-1.log. A date is eight
// hexadecimal digits too.
var dated = regexp.MustCompile(`-20\d\d[01]\d[0-3]\d(?:-\d+)?$`)

// LivingWorkers returns the ids of the workers and forkservers that may still write.
type LivingWorkers func() (map[string]bool, error)

// NoWorkers is the [LivingWorkers] of a data directory without a host and without workers.
func NoWorkers() (map[string]bool, error) { return map[string]bool{}, nil }

// surplus returns the paths of the logs in dir that are beyond the limits. If living fails, there
// are none.
func surplus(dir string, living LivingWorkers) (paths []string) {
	var bytes int64
	for i, file := range ofEnded(dir, living) {
		bytes += file.Size()
		if i >= maxFiles || bytes > maxBytes || time.Since(file.ModTime()) > maxAge {
			paths = append(paths, filepath.Join(dir, file.Name()))
		}
	}
	return paths
}

// ofEnded lists the logs of ended workers, the latest first. It reads the folder before it asks who
// lives, so that a worker which starts in between isn't taken for ended.
func ofEnded(dir string, living LivingWorkers) (files []fs.FileInfo) {
	entries, _ := os.ReadDir(dir) // what can't be read stays
	alive, err := living()
	if err != nil {
		return nil
	}
	for _, e := range entries {
		name := logName.FindStringSubmatch(e.Name())
		if name == nil || alive[name[1]] || dated.MatchString(name[1]) || !e.Type().IsRegular() {
			continue
		}
		if file, err := e.Info(); err == nil {
			files = append(files, file)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return files
}

// PruneLogs removes the logs in dir that are beyond the limits.
func PruneLogs(dir string, living LivingWorkers) {
	for _, path := range surplus(dir, living) {
		_ = os.Remove(path) // the next round tries again
	}
}

// KeepLogsPruned prunes at once, within a second of each new file, and once a minute, until ctx ends.
func KeepLogsPruned(ctx context.Context, dir string, living LivingWorkers) {
	var changed, pruned time.Time
	for ctx.Err() == nil {
		if folder, err := os.Stat(dir); err == nil && (!folder.ModTime().Equal(changed) || time.Since(pruned) > time.Minute) {
			changed, pruned = folder.ModTime(), time.Now()
			PruneLogs(dir, living)
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}
