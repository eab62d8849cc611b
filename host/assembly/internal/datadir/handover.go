package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Inherit takes over the folders of a host that is being upgraded. locks are that host's
// [Dirs.Locks].
func Inherit(data string, locks []*os.File) (*Dirs, error) {
	data, err := Absolute(data)
	if err != nil {
		return nil, err
	}
	d := &Dirs{data: data, memory: memoryFolderOf(data), instance: plugin.NewInstance()}
	return d, d.inherit(locks)
}

// inherit takes over the folders whose locks the old process has passed on.
func (d *Dirs) inherit(locks []*os.File) error {
	base, err := runBase(d.data)
	if err != nil {
		return err
	}
	d.run = filepath.Join(base, d.runName())
	d.locks = locks
	for i, path := range []string{filepath.Join(d.data, lockFile), filepath.Join(d.run, lockFile)} {
		there, err := os.Stat(path)
		if err != nil {
			return dirError(d.data, err)
		}
		have, err := locks[i].Stat()
		if err != nil || !os.SameFile(there, have) {
			return errdefs.New(errdefs.InvalidConfig, "the inherited lock doesn't belong to %s", path)
		}
	}
	d.holdRun()
	return d.nameInstance()
}

// Locks returns the locked files for a successor: the data directory's, then the run folder's.
func (d *Dirs) Locks() []*os.File {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.locks)
}

// WritePID names this process in the lock files. A successor calls it once the old process has
// handed over.
func (d *Dirs) WritePID() error {
	var errs []error
	for _, f := range d.locks {
		errs = append(errs, writePID(f, ""))
	}
	return errors.Join(errs...)
}

// CloseLocks closes the locks of folders that a successor has taken over. It doesn't
// unlock them: both processes share the lock.
func (d *Dirs) CloseLocks() error {
	d.dropHold()
	var errs []error
	for _, f := range d.locks {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
