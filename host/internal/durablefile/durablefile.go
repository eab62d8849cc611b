// Package durablefile writes small files so that neither a full disk nor a power cut leaves a part of one.
//
// # Concurrency
//
// Only one goroutine or process may write a path at a time.
package durablefile

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/host/boltfile"
)

// Replace replaces a file in one step by one that only this user can read. The file is on the disk when
// Replace returns. Errors are those of the file system, and name a path.
func Replace(path string, data []byte) error {
	next := path + ".new"
	f, err := os.OpenFile(next, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(next))
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return boltfile.SyncDir(filepath.Dir(path))
}
