package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/files"
)

// WithRegistry calls do with the folder of a data directory's registry. It locks the directory
// against hosts meanwhile.
func WithRegistry(dataDir string, do func(registry string) error) error {
	d := &Dirs{data: dataDir}
	if err := d.lockData(); err != nil {
		return err
	}
	return errors.Join(do(d.Registry()), d.release())
}

// stagingFolder is where Replace has its folders built. The next Replace removes what a killed one has left.
const stagingFolder = ".restoring"

// Folders are the paths of a registry, and of the checkpoints that it names.
type Folders struct{ Registry, Memory string }

func foldersIn(dir string) Folders {
	return Folders{Registry: filepath.Join(dir, registryFolder), Memory: filepath.Join(dir, memoryFolder)}
}

// Replace gives a data directory another registry and other checkpoints, and locks it against hosts meanwhile.
// build makes the folders next, while the folders old stay as they are. Only then does Replace rename the old
// folders. It returns their new paths; empty: there was none.
func Replace(dataDir string, build func(old, next Folders) error) (aside Folders, err error) {
	err = WithRegistry(dataDir, func(string) error {
		staging := filepath.Join(dataDir, stagingFolder)
		if err := errors.Join(os.RemoveAll(staging), os.Mkdir(staging, 0o700)); err != nil {
			return dirError(dataDir, err)
		}
		defer os.RemoveAll(staging) //nolint:errcheck // the next Replace tries again
		old, next := foldersIn(dataDir), foldersIn(staging)
		if err := build(old, next); err != nil {
			return err
		}
		aside, err = swap(old, next)
		return err
	})
	return aside, err
}

// swap puts next in the place of old, or else puts old back. The old checkpoints go first and the new ones come
// last, since a host removes the checkpoints that its registry doesn't name.
func swap(old, next Folders) (aside Folders, err error) {
	aside.Memory, err = setAside(old.Memory)
	if err != nil {
		return Folders{}, err
	}
	aside.Registry, err = setAside(old.Registry)
	if err == nil {
		err = os.Rename(next.Registry, old.Registry)
	}
	if err != nil {
		return Folders{}, errors.Join(err, putBack(aside.Registry, old.Registry), putBack(aside.Memory, old.Memory))
	}
	if err := ignoreMissing(os.Rename(next.Memory, old.Memory)); err != nil {
		return Folders{}, errors.Join(err, os.Rename(old.Registry, next.Registry), putBack(aside.Registry, old.Registry), putBack(aside.Memory, old.Memory))
	}
	return aside, files.SyncDir(filepath.Dir(old.Registry))
}

// setAside renames a folder to a free name, if it exists.
func setAside(path string) (aside string, err error) {
	aside = freeName(path + ".old")
	switch err := os.Rename(path, aside); {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", dirError(filepath.Dir(path), err)
	}
	return aside, nil
}

// freeName returns the first of stem-1, stem-2 and so on that no file has.
func freeName(stem string) string {
	for n := 1; ; n++ {
		path := fmt.Sprintf("%s-%d", stem, n)
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// putBack undoes setAside.
func putBack(aside, path string) error {
	if aside == "" {
		return nil
	}
	return os.Rename(aside, path)
}
