package workerdir

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

const (
	// maxOpen is how many folders a removal has open at once. os.RemoveAll opens one for each level, so a
	// deep tree would take all of the host's descriptors.
	maxOpen = 32
	// batch is how many entries of a folder are in memory at once.
	batch = 512
	// maxFailures ends the removal of a tree in which a process still makes files.
	maxFailures = 8
)

// removeTree removes a tree of any depth, also one in which a tool has made folders unreadable. It follows no link.
func removeTree(top string) error {
	parent, err := os.OpenRoot(filepath.Dir(top))
	if err != nil {
		return ignoreMissing(err)
	}
	defer func() { _ = parent.Close() }() // only read
	return removeIn(parent, filepath.Base(top))
}

func removeIn(parent *os.Root, name string) (err error) {
	for failures := 0; failures < maxFailures; {
		r := removal{}
		err = r.remove(parent, name, 0)
		if err == nil {
			return nil
		}
		if !r.hasLifted {
			failures++
		}
	}
	return err
}

// removal is one pass over a tree. It moves folders that lie too deep to the top, for the next pass.
type removal struct {
	hasLifted bool
	top       *os.Root
	path      []string // from top to the folder that is being emptied
}

func (r *removal) remove(parent *os.Root, name string, depth int) error {
	err := parent.Remove(name)
	if ignoreMissing(err) == nil {
		return nil
	}
	if info, statErr := parent.Lstat(name); statErr != nil || !info.IsDir() {
		return err
	}
	_ = parent.Chmod(name, 0o700) // what follows fails if this was needed
	if depth > maxOpen {
		err := r.top.Rename(filepath.Join(filepath.Join(r.path...), name), rand.Text())
		r.hasLifted = r.hasLifted || err == nil
		return err
	}
	if err := r.empty(parent, name, depth); err != nil {
		return err
	}
	return ignoreMissing(parent.Remove(name))
}

func (r *removal) empty(parent *os.Root, name string, depth int) error {
	folder, err := parent.OpenRoot(name)
	if err != nil {
		return ignoreMissing(err)
	}
	defer func() { _ = folder.Close() }() // only read
	if depth == 0 {
		r.top = folder
	} else {
		r.path = append(r.path, name)
		defer func() { r.path = r.path[:len(r.path)-1] }()
	}
	var first error
	err = eachName(folder, func(entry string) error {
		first = cmp.Or(first, r.remove(folder, entry, depth+1)) // the other entries are removed all the same
		return nil
	})
	return errors.Join(first, err)
}

// eachName calls visit for the entries of a folder, until it fails.
func eachName(folder *os.Root, visit func(name string) error) error {
	list, err := folder.Open(".")
	if err != nil {
		return err
	}
	defer func() { _ = list.Close() }() // only read
	for {
		names, err := list.Readdirnames(batch)
		for _, name := range names {
			if err := visit(name); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
