package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/workerdir"
)

// runFolderOf is the path of a data directory's run folder. It may not exist.
func runFolderOf(data string) string { return filepath.Join(runBaseOf(data), runName(data)) }

// openRun takes the run folder. Its name is derived from the data directory's path, or
// random for a private host. While workers of the last host live in it, the folder is
// kept.
func (d *Dirs) openRun(base string) error {
	run := filepath.Join(base, d.runName())
	release, err := lockBase(base)
	if err != nil {
		return err
	}
	defer release()
	if shim.InUse(run) {
		return d.takeRun(run)
	}
	return d.makeRun(base, run)
}

func (d *Dirs) runName() string {
	if d.data == "" {
		return randomName()
	}
	return runName(d.data)
}

// runName is the name of a data directory's run folder. It's the same for all paths to
// it.
func runName(data string) string {
	if path, err := filepath.EvalSymlinks(data); err == nil {
		data = path
	}
	sum := sha256.Sum256([]byte(data))
	return hex.EncodeToString(sum[:4])
}

// takeRun takes over the run folder of a dead host. The caller holds the data
// directory's lock.
func (d *Dirs) takeRun(run string) error {
	f, err := os.OpenFile(filepath.Join(run, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return runError(run, err)
	}
	d.locks = append(d.locks, f)
	if err := files.TryLock(f); err != nil {
		return runError(run, err)
	}
	d.run = run
	if err := writePID(f, ""); err != nil {
		return runError(run, err)
	}
	return ignoreMissing(os.Remove(d.Socket()))
}

// makeRun makes a new run folder. It's locked before it gets its name, so that no sweep
// removes it.
func (d *Dirs) makeRun(base, run string) error {
	fresh := filepath.Join(base, unfinishedPrefix+randomName())
	if err := d.fillRun(base, fresh, run); err != nil {
		return errors.Join(err, os.RemoveAll(fresh))
	}
	d.run = run
	return nil
}

func (d *Dirs) fillRun(base, fresh, run string) error {
	if err := os.Mkdir(fresh, 0o700); err != nil {
		return runError(base, err)
	}
	f, err := os.OpenFile(filepath.Join(fresh, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return runError(base, err)
	}
	d.locks = append(d.locks, f)
	if err := files.TryLock(f); err != nil {
		return runError(base, err)
	}
	if err := d.describeRun(fresh, f); err != nil {
		return runError(base, err)
	}
	if err := workerdir.RemoveRun(run); err != nil { // The old folder's host is dead, since this host has the data directory's lock.
		return runError(base, err)
	}
	if err := os.Rename(fresh, run); err != nil {
		return runError(base, err)
	}
	return nil
}

// describeRun writes whose a run folder is.
func (d *Dirs) describeRun(run string, lock *os.File) error {
	return errors.Join(
		writePID(lock, ""),
		os.WriteFile(filepath.Join(run, instanceFile), []byte(d.instance+"\n"), 0o600),
		os.WriteFile(filepath.Join(run, discover.OwnerFile), []byte(d.data+"\n"), 0o600),
	)
}

// holdRun protects the run folder from cleaners of old files.
func (d *Dirs) holdRun() {
	d.dropHold()
	d.releaseRun = workerdir.Hold(d.run)
}

func (d *Dirs) dropHold() {
	if d.releaseRun != nil {
		d.releaseRun()
		d.releaseRun = nil
	}
}

func randomName() string {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
