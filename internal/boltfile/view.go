package boltfile

import (
	"errors"
	"io/fs"
	"os"

	bolt "go.etcd.io/bbolt"
)

// View reads the bbolt file at path in one transaction, and changes nothing. It waits
// for at most a second for a process that has the file open for writing. If the file is
// missing or empty, fn doesn't run. Errors are those of [Check] and of fn, which runs
// under [Guard].
func View(path string, fn func(*bolt.Tx) error) error {
	f, err := openRegular(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(f) //nolint:errcheck // nothing was written
	if err := verifyShared(f); err != nil {
		return err
	}
	if st, err := f.Stat(); err != nil || st.Size() == 0 {
		return err
	}
	db, err := openChecked(f, bolt.Options{ReadOnly: true, Timeout: lockWait})
	if err != nil {
		return err
	}
	err = Guard(func() error { return db.View(fn) })
	unlock(f) // bbolt doesn't unlock a file that it only reads.
	return errors.Join(err, db.Close())
}
