//go:build unix

package envbuilder

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/snakepit-go/snakepit/internal/files"
)

// held has an open file for each environment's folder that Hold was given.
var held sync.Map //nolint:gochecknoglobals // the locks last as long as the process

// Hold keeps Prune from removing an environment until this process ends, even while no worker runs
// in it. It reports false if Prune has been faster. On a file system without locks, only the
// environment's running workers protect it.
func Hold(dir string) bool {
	path := filepath.Join(dir, "pins.txt")
	pins, err := os.Open(path)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	// Prune has the exclusive lock only while it removes the file.
	if err := files.TryLockShared(pins); files.IsLockHeld(err) || isGone(path) {
		_ = pins.Close() // it was only read
		return false
	}
	if _, known := held.LoadOrStore(dir, pins); known {
		_ = pins.Close() // the first file has the same lock
	}
	return true
}

func isGone(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
