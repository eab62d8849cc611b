package pack

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
)

// keptUnused is how many unused copies an unpacking leaves, for rollbacks and for programs that run now and then.
const keptUnused = 3

// held has an open folder with a shared lock for each copy that this process uses.
var held sync.Map //nolint:gochecknoglobals // the locks are the process's

// hold keeps a copy from being pruned, and notes the time of its use. It reports false if the copy isn't there
// or is being removed. systemd-tmpfiles also spares a folder with such a lock.
func hold(dir string) bool {
	folder, err := files.OpenFolder(dir)
	if err != nil {
		return false
	}
	if files.IsLockHeld(files.TryLockShared(folder)) {
		_ = folder.Close() // it was only read
		return false
	}
	former, _ := held.Swap(dir, folder)
	unlock(former)
	_ = os.Chtimes(dir, time.Time{}, time.Now()) // the copy may be another user's
	return true
}

// Release lets a copy be pruned once its last worker has ended.
func Release(dir string) {
	folder, _ := held.LoadAndDelete(dir)
	unlock(folder)
}

func unlock(folder any) {
	if f, ok := folder.(*os.File); ok {
		_ = files.ReleaseLock(f) // it was only read
	}
}

// Prune removes the copies that no process uses.
func (c Cache) Prune(ctx context.Context) error {
	for _, cache := range c.folders() {
		if !exists(cache) || makeCache(cache) != nil || checkWritable(cache) != nil {
			continue
		}
		err := withLock(ctx, cache, func() error {
			c.removeUnused(cache, 0)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// removeUnused removes the unused copies but for the kept ones that were used last. It needs the cache's lock.
func (c Cache) removeUnused(cache string, kept int) {
	names := copiesByLastUse(cache)
	if len(names) <= kept {
		return
	}
	for _, name := range withoutRunning(names) {
		dir := filepath.Join(cache, name)
		folder, err := files.OpenFolder(dir)
		if err != nil {
			continue
		}
		switch {
		case files.TryLock(folder) != nil:
		case kept > 0:
			kept--
		default:
			c.remove(dir)
		}
		unlock(folder)
	}
}

func (c Cache) remove(dir string) {
	if err := os.RemoveAll(dir); err != nil {
		c.sayf("%s can't be removed: %v", dir, err)
		return
	}
	c.sayf("removed %s", dir)
}

// copiesByLastUse names the copies in a cache, the one that was used last first.
func copiesByLastUse(cache string) (names []string) {
	entries, _ := os.ReadDir(cache) // what can't be listed stays
	var copies []fs.FileInfo
	for _, e := range entries {
		isCopy := e.IsDir() && len(e.Name()) == nameLength && strings.Trim(e.Name(), "0123456789abcdef") == ""
		if st, err := e.Info(); err == nil && isCopy {
			copies = append(copies, st)
		}
	}
	slices.SortFunc(copies, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, st := range copies {
		names = append(names, st.Name())
	}
	return names
}

// withoutRunning leaves out the copies that a process was started from. On Linux, workers outlive their host and its locks.
func withoutRunning(names []string) []string {
	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		for _, file := range []string{"cmdline", "environ"} {
			text, _ := os.ReadFile(filepath.Join(process, file)) // it has ended, or it's another user's
			names = slices.DeleteFunc(names, func(name string) bool { return bytes.Contains(text, []byte(name)) })
		}
	}
	return names
}
