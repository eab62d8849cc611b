package assembly

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/backupfile"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// withJobStore passes use a consistent copy of the SQLite store of jobs, if the host has one. The copy can't be read
// after the end of ctx. For a damaged store the error is jobstore.ErrDamaged, and use isn't called.
//
// A backup takes the jobs before the sessions. So no job is done in a backup whose sessions lack that job's changes.
func (b *backupWriter) withJobStore(ctx context.Context, use func(store io.Reader, size int64) error) error {
	if _, err := os.Stat(b.dirs.InData(jobstore.File)); errors.Is(err, fs.ErrNotExist) {
		return nil // A host without jobs is backed up even if its disk is full.
	}
	store, err := b.dirs.OpenSnapshot(func(path string) (bool, error) { return b.jobs.Snapshot(ctx, path) })
	if err != nil || store == nil {
		return err
	}
	defer func() { _ = store.Close() }() // it was only read
	defer context.AfterFunc(ctx, func() { _ = store.Close() })()
	err = use(store, store.Size)
	if err != nil && ctx.Err() != nil {
		return errdefs.Ended(ctx, "while the jobs were backed up")
	}
	return err
}

// writeJobs begins a backup file. loss says why the file lacks the host's jobs; empty: it has them, or there are none.
func (b *backupWriter) writeJobs(ctx context.Context, w io.Writer) (loss string, err error) {
	err = b.withJobStore(ctx, func(store io.Reader, size int64) error { return backupfile.WriteJobs(w, store, size) })
	if errors.Is(err, jobstore.ErrDamaged) {
		return errdefs.Of(err).Message, backupfile.WriteLostJobs(w)
	}
	return "", err
}

// jobsInBackup says what a backup has of the stored jobs.
type jobsInBackup int

const (
	noJobs jobsInBackup = iota
	wholeJobs
	lostJobs // the store was damaged, at the host or in the bucket
)

// restoreJobs writes a backup's store of jobs into a new folder, if it has one. It returns the registry's backup.
func restoreJobs(backup io.Reader, folder string) (registry io.Reader, _ jobsInBackup, _ error) {
	if f, ok := backup.(*bucket.File); ok {
		if f.WriteJobs == nil {
			return f, noJobs, nil
		}
		err := datadir.WriteJobStore(folder, f.WriteJobs)
		if errors.Is(err, bucket.ErrJobsLost) {
			return f, lostJobs, os.RemoveAll(folder)
		}
		return f, wholeJobs, err
	}
	r := bufio.NewReader(backup)
	if hasJobs, err := backupfile.HasJobs(r); err != nil || !hasJobs {
		return r, noJobs, err
	}
	if backupfile.HasLostJobs(r) {
		return r, lostJobs, backupfile.ReadJobs(r, io.Discard)
	}
	return r, wholeJobs, datadir.WriteJobStore(folder, func(w io.Writer) error { return backupfile.ReadJobs(r, w) })
}
