package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// cleanupMark follows the pid in a data directory's lock while Cleanup holds it.
const cleanupMark = " cleanup"

// lockData locks the data directory. The error names the process that has it.
func (d *Dirs) lockData() error {
	if err := os.MkdirAll(filepath.Join(d.data, logFolder), 0o700); err != nil {
		return dirError(d.data, err)
	}
	f, err := os.OpenFile(filepath.Join(d.data, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return dirError(d.data, err)
	}
	if err := awaitDataLock(f); err != nil {
		_ = f.Close() // Nothing was written.
		return errInUse(d.data)
	}
	d.locks = append(d.locks, f)
	if err := writePID(f, ""); err != nil {
		return errors.Join(dirError(d.data, err), d.Close())
	}
	return nil
}

// awaitDataLock locks a data directory. It waits only for a cleanup, not for a host.
func awaitDataLock(f *os.File) error {
	deadline := time.Now().Add(cleanupWait)
	for {
		err := files.TryLock(f)
		if err == nil || !heldByCleanup(filepath.Dir(f.Name())) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(lockPoll)
	}
}

// heldByCleanup reports whether the lock file of a data directory names a cleanup, and not a host.
func heldByCleanup(data string) bool { return strings.HasSuffix(readWord(data, lockFile), cleanupMark) }

// errInUse is the error for a data directory that a live host has.
func errInUse(dir string) error {
	who := "process " + strconv.Itoa(holderOf(dir))
	if holderOf(dir) == 0 {
		who = "which has only just started"
	}
	e := errdefs.New(errdefs.Exists, "data directory %s belongs to a live host, %s", dir, who)
	e.Hint = "stop that host, or run a second one beside it, with --instance NAME or another --data-dir"
	return e
}

// writePID writes this process and a mark into a lock file.
func writePID(f *os.File, what string) error {
	if err := f.Truncate(0); err != nil {
		return err
	}
	_, err := f.WriteAt([]byte(strconv.Itoa(os.Getpid())+what+"\n"), 0)
	return err
}

var errLocked = errors.New("another process has locked it")

// lockDataDir locks a data directory, so that no host starts in it. A host that
// starts meanwhile finds cleanupMark and waits.
func lockDataDir(data string) (*folderLock, error) {
	f, err := os.OpenFile(filepath.Join(data, lockFile), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if files.TryLock(f) != nil {
		_ = f.Close() // nothing was written
		return nil, errLocked
	}
	c := &folderLock{f}
	if err := writePID(f, cleanupMark); err != nil {
		return nil, errors.Join(err, c.release())
	}
	return c, nil
}

// InUse reports whether a live host has a data directory. A host that starts there at the same
// moment waits for the answer.
func InUse(dataDir string) (bool, error) {
	held, err := lockDataDir(dataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil // no host ever had it
	case errors.Is(err, errLocked):
		return !heldByCleanup(dataDir), nil
	case err != nil:
		return false, dirError(dataDir, err)
	}
	return false, held.release()
}
