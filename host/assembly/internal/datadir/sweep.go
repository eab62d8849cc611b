package datadir

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin"
)

const (
	// lockPoll is the time between two tries to get a data directory's lock.
	lockPoll = 5 * time.Millisecond
	// cleanupWait is how long a host waits for a cleanup of its data directory.
	cleanupWait = 30 * time.Second
)

// sweep removes the run folders of dead hosts whose workers no shim keeps, and ends the
// rest of their processes. Errors are ignored: the next host that needs the name
// reports them.
func sweep(base string) {
	for _, dir := range abandonedUnder(base) {
		sweepFolder(dir)
	}
}

// sweepFolder ends the processes of an abandoned run folder and returns them. It removes the folder
// unless one of them is still alive.
func sweepFolder(dir string) []plugin.Orphan {
	const notADryRun = false
	orphans := plugin.Sweep(instanceOf(dir), nil, notADryRun)
	if !anyAlive(orphans) {
		_ = workerdir.RemoveRun(dir) // if it fails, the next sweep tries again
	}
	return orphans
}

// abandonedUnder renames the abandoned run folders below base, and returns their new
// paths.
func abandonedUnder(base string) []string {
	return takeAbandoned(base, func(string) bool { return true })
}

// takeAbandoned is abandonedUnder for the folders that wanted selects.
func takeAbandoned(base string, wanted func(dir string) bool) []string {
	release, err := lockBase(base)
	if err != nil {
		return nil
	}
	defer release()
	var all []string
	for _, dir := range runFolders(base) {
		old := filepath.Join(base, unfinishedPrefix+randomName())
		if wanted(dir) && abandoned(dir) && os.Rename(dir, old) == nil {
			all = append(all, old)
		}
	}
	return all
}

// abandoned reports whether no host and no shim has a folder. The caller holds the
// base's lock.
func abandoned(dir string) bool {
	if isUnfinished(dir) {
		return true
	}
	held, state := claimLocked(dir)
	_ = held.release() // the caller removes the folder
	return state == Abandoned
}

// lockBase locks the parent of the run folders. A folder that a sweep found abandoned
// could otherwise belong to a new host under the same name a moment later.
func lockBase(base string) (release func(), err error) {
	f, err := files.OpenFolder(base)
	if err != nil {
		return nil, runError(base, err)
	}
	if err := files.AwaitLock(f); err != nil {
		_ = f.Close() // nothing was written
		return nil, runError(base, err)
	}
	return func() { _ = files.ReleaseLock(f) }, nil // nothing was written
}

func anyAlive(orphans []plugin.Orphan) bool {
	for _, o := range orphans {
		if o.Alive {
			return true
		}
	}
	return false
}

// runFolders lists the folders below base.
func runFolders(base string) []string {
	var all []string
	entries, _ := os.ReadDir(base) // Without the folder there are no hosts.
	for _, e := range entries {
		if e.IsDir() {
			all = append(all, filepath.Join(base, e.Name()))
		}
	}
	return all
}

// folderLock is the lock of a folder that is being removed. A host that wants the
// folder waits for it. It's nil for a folder that no host can want.
type folderLock struct{ lock *os.File }

func (c *folderLock) release() error {
	if c == nil {
		return nil
	}
	return files.ReleaseLock(c.lock)
}

// claim locks a run folder if it's abandoned, and returns its state. An empty state
// means that it isn't a run folder, or is being removed.
func claim(dir string) (*folderLock, State) {
	release, err := lockBase(filepath.Dir(dir))
	if err != nil {
		return nil, ""
	}
	defer release()
	if isUnfinished(dir) {
		return nil, Abandoned // no host looks for this name, so it needs no lock
	}
	return claimLocked(dir)
}

// claimLocked is claim for a caller that holds the base's lock.
func claimLocked(dir string) (*folderLock, State) {
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR, 0)
	if err != nil {
		return nil, ""
	}
	if files.TryLock(f) != nil {
		_ = f.Close() // Nothing was written.
		return nil, Live
	}
	c := &folderLock{f}
	switch {
	case !isAt(f, f.Name()):
		_ = c.release() // it was removed meanwhile
		return nil, ""
	case shim.InUse(dir):
		_ = c.release() // its workers wait for another host
		return nil, Waiting
	default:
		return c, Abandoned
	}
}

// isUnfinished reports whether a folder is half made or half removed. Hosts make theirs
// under the base's lock, so a caller that holds it sees only those of dead hosts.
func isUnfinished(dir string) bool { return strings.HasPrefix(filepath.Base(dir), unfinishedPrefix) }

// isAt reports whether an open file is still the one at a path.
func isAt(f *os.File, path string) bool {
	ours, err := f.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(path)
	return err == nil && os.SameFile(ours, named)
}

// instanceOf is the instance whose workers use a run folder; empty: unknown.
func instanceOf(dir string) string { return readWord(dir, instanceFile) }

// ownerOf is the data directory of a run folder; empty: the folder is a private host's.
func ownerOf(dir string) string { return readWord(dir, discover.OwnerFile) }

// holderOf is the process that has a folder's lock, or had it last; zero: unknown.
func holderOf(dir string) int {
	pid, _, _ := strings.Cut(readWord(dir, lockFile), " ")
	n, _ := strconv.Atoi(pid) // An error gives zero.
	return n
}

// readWord reads a small file; empty: it doesn't exist.
func readWord(dir, file string) string {
	b, _ := os.ReadFile(filepath.Join(dir, file)) // An error gives an empty text.
	return strings.TrimSpace(string(b))
}
