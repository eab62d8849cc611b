package workerdir

import (
	"errors"
	"fmt"
	"os"
)

const (
	// entrySize is what an entry counts at least, so that a limit on bytes bounds empty files too.
	entrySize = 4 << 10
	// maxDepth is the deepest tree that is measured.
	maxDepth = 100
)

// ErrTooDeep says that a tree can't be measured.
var ErrTooDeep = fmt.Errorf("its folders are nested more than %d deep", maxDepth)

var errEnough = errors.New("the size is above the limit")

// Size adds up the sizes of the files in a tree, and stops once they exceed limit. It follows no link, and opens
// folders to their owner, so that nothing can be hidden in them. What vanishes meanwhile isn't counted.
// It fails with [ErrTooDeep].
func Size(top string, limit int64) (int64, error) { return (&measure{limit: limit}).addTree(top) }

// Trim is [Size], but removes the folders that lie too deep. It fails with [ErrTooDeep] only if one stays.
func Trim(top string, limit int64) (int64, error) {
	return (&measure{limit: limit, trims: true}).addTree(top)
}

type measure struct {
	size, limit int64
	trims       bool
}

func (m *measure) addTree(top string) (int64, error) {
	folder, err := os.OpenRoot(top)
	if err != nil {
		return 0, nil //nolint:nilerr // a folder that is gone is empty
	}
	if err := m.addFolder(folder, 0); errors.Is(err, ErrTooDeep) {
		return m.size, err
	}
	return m.size, nil
}

// addFolder closes the folder.
func (m *measure) addFolder(folder *os.Root, depth int) error {
	defer func() { _ = folder.Close() }() // only read
	if depth > maxDepth {
		return ErrTooDeep
	}
	err := eachName(folder, func(name string) error { return m.add(folder, name, depth) })
	if errors.Is(err, ErrTooDeep) || errors.Is(err, errEnough) {
		return err
	}
	return nil // the folder has vanished
}

func (m *measure) add(parent *os.Root, name string, depth int) error {
	info, err := parent.Lstat(name)
	if err != nil {
		return nil //nolint:nilerr // it has vanished
	}
	m.size += min(max(info.Size(), entrySize), m.limit+1)
	if m.size > m.limit {
		return errEnough
	}
	if !info.IsDir() {
		return nil
	}
	if m.trims && depth == maxDepth && removeIn(parent, name) == nil {
		return nil
	}
	const listable = 0o500
	if info.Mode()&listable != listable {
		_ = parent.Chmod(name, info.Mode().Perm()|listable) // OpenRoot fails if this has
	}
	folder, err := parent.OpenRoot(name)
	if err != nil {
		return nil //nolint:nilerr // it has vanished
	}
	return m.addFolder(folder, depth+1)
}
