package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/jobstore"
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

// stagingFolder is where Replace has its folders built. The next Replace or Open removes what a killed one has left.
const stagingFolder = ".restoring"

// Folders are the paths of a registry, of the checkpoints that it names, and of the folder with the store of jobs.
type Folders struct{ Registry, Memory, Jobs string }

func foldersIn(dir string) Folders {
	return Folders{
		Registry: filepath.Join(dir, registryFolder), Memory: filepath.Join(dir, memoryFolder), Jobs: filepath.Join(dir, filepath.Dir(jobstore.File)),
	}
}

// Replace gives a data directory another registry, other checkpoints and perhaps other jobs, and locks it against hosts meanwhile.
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

// WriteJobStore makes the folder Jobs of a [Replace], with the store that write gives.
func WriteJobStore(folder string, write func(io.Writer) error) error {
	err := os.Mkdir(folder, 0o700)
	if err == nil {
		path := filepath.Join(folder, filepath.Base(jobstore.File))
		err = files.ReplaceFunc(files.Options{Temp: path + ".new"}, func(w io.Writer) (string, error) { return path, write(w) })
	}
	if isDiskFull(err) {
		return dirError(folder, err)
	}
	return err
}

// swap puts next in the place of old, or else puts old back. The old checkpoints go first and the new ones come
// after the registry, since a host removes the checkpoints that its registry doesn't name. So do the jobs, since only
// another registry pauses them. The old jobs stay if next has none.
func swap(old, next Folders) (aside Folders, err error) {
	aside.Memory, aside.Registry = asideOf(old.Memory), asideOf(old.Registry)
	if existing(next.Jobs) != "" {
		aside.Jobs = asideOf(old.Jobs)
	}
	err = renameAll([]rename{
		{old.Memory, aside.Memory},
		{old.Jobs, aside.Jobs},
		{old.Registry, aside.Registry},
		{next.Registry, old.Registry},
		{existing(next.Memory), old.Memory},
		{existing(next.Jobs), old.Jobs},
	})
	if err != nil {
		return Folders{}, dirError(filepath.Dir(old.Registry), err)
	}
	return aside, files.SyncDir(filepath.Dir(old.Registry))
}

// asideOf returns the name under which a folder is set aside; empty: there is no such folder.
func asideOf(path string) string {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return freeName(path + ".old")
}

type rename struct{ from, to string }

// renameAll makes the renames that have both paths, in their order. After an error it undoes them.
func renameAll(renames []rename) error {
	renames = slices.DeleteFunc(renames, func(r rename) bool { return r.from == "" || r.to == "" })
	for i, r := range renames {
		if err := os.Rename(r.from, r.to); err != nil {
			for _, made := range slices.Backward(renames[:i]) {
				err = errors.Join(err, os.Rename(made.to, made.from))
			}
			return err
		}
	}
	return nil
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
