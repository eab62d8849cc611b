package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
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

// ReplaceRegistry is WithRegistry for a new registry. It renames the existing registry, and passes
// the new name to build as aside; empty: there was none. If build fails, the old registry is put
// back.
func ReplaceRegistry(dataDir string, build func(aside, registry string) error) error {
	return WithRegistry(dataDir, func(registry string) error {
		aside, err := setAside(registry)
		if err != nil {
			return err
		}
		if err := build(aside, registry); err != nil {
			return errors.Join(err, putBack(aside, registry))
		}
		return nil
	})
}

// ReplaceFolder renames a folder of a locked data directory, and calls build with the new name; empty:
// there was none. If build fails, what it has made at path is removed, and the old folder is put back.
func ReplaceFolder(path string, build func(aside string) error) error {
	aside, err := setAside(path)
	if err != nil {
		return err
	}
	if err := build(aside); err != nil {
		return errors.Join(err, os.RemoveAll(path), putBack(aside, path))
	}
	return nil
}

// setAside renames a folder to a free name, if it exists.
func setAside(path string) (aside string, err error) {
	for n := 1; ; n++ {
		aside = fmt.Sprintf("%s.old-%d", path, n)
		if _, err := os.Lstat(aside); errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	switch err := os.Rename(path, aside); {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", dirError(filepath.Dir(path), err)
	}
	return aside, nil
}

// putBack undoes setAside.
func putBack(aside, path string) error {
	if aside == "" {
		return nil
	}
	return os.Rename(aside, path)
}
