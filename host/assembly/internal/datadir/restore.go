package datadir

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/files"
)

// Restore makes the run folder and its lock again if a cleaner of the temporary folder has removed them.
// It fails if the folder's parent isn't private any more. It doesn't restore sockets.
func (d *Dirs) Restore() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.restore()
}

// Restorations counts how often the run folder was made again.
func (d *Dirs) Restorations() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.restorations
}

func (d *Dirs) restore() error {
	if d.isWhole() {
		return nil
	}
	base := filepath.Dir(d.run)
	if err := os.MkdirAll(base, 0o700); err != nil {
		return runError(base, err)
	}
	if err := checkPrivate(base); err != nil {
		return err
	}
	release, err := lockBase(base)
	if err != nil {
		return err
	}
	defer release()
	if err := d.refillRun(); err != nil {
		return runError(d.run, err)
	}
	d.restorations++
	return nil
}

func (d *Dirs) isWhole() bool {
	return d.hasRunLock() && existing(filepath.Join(d.run, instanceFile)) != "" && existing(filepath.Join(d.run, discover.OwnerFile)) != ""
}

// runLock is the index of the run folder's lock in d.locks.
func (d *Dirs) runLock() int {
	if d.data == "" {
		return 0
	}
	return 1
}

func (d *Dirs) hasRunLock() bool { return isAt(d.locks[d.runLock()], filepath.Join(d.run, lockFile)) }

// refillRun needs the base's lock, so that no sweep takes the folder before it's locked.
func (d *Dirs) refillRun() error {
	if err := os.MkdirAll(d.run, 0o700); err != nil {
		return err
	}
	if !d.hasRunLock() {
		f, err := os.OpenFile(filepath.Join(d.run, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return err
		}
		if err := files.TryLock(f); err != nil {
			return errors.Join(err, f.Close())
		}
		_ = d.locks[d.runLock()].Close() // its file is gone
		d.locks[d.runLock()] = f
	}
	d.holdRun()
	return d.describeRun(d.run, d.locks[d.runLock()])
}
