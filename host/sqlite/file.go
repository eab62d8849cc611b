package sqlite

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/files"
)

// ensureFile makes the store's file if that is missing or empty. It reports whether an earlier file has left a trace: an empty
// file, which no new store has, or a WAL.
func ensureFile(ctx context.Context, path string) (wasLost bool, err error) {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.Size() > 0:
		return false, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return false, err
	}
	wasEmpty := err == nil
	// SQLite would apply the lost file's WAL to the new file.
	if err = os.Rename(path+"-wal", path+"-wal.orphaned"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	return wasEmpty || err == nil, makeFile(ctx, path)
}

// makeFile makes a database without tables in one step, so that no crash leaves an empty file. It gives the store its mode, which
// SQLite's other files inherit, and lets its folder outlast a power cut.
func makeFile(ctx context.Context, path string) error {
	dir, staged := filepath.Dir(path), path+".new"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(staged, nil, 0o600); err != nil {
		return err
	}
	db, err := open(staged, "", 1)
	if err != nil {
		return err
	}
	if err := errors.Join(allowShrinking(ctx, db), db.Close()); err != nil {
		return err
	}
	if err := os.Rename(staged, path); err != nil {
		return err
	}
	return errors.Join(files.SyncDirIfAble(dir), files.SyncDirIfAble(filepath.Dir(dir)))
}
