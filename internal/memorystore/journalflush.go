package memorystore

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// flushAge is how long a record stays in the journal at least before it gets its file.
	flushAge   = 30 * time.Second
	flushEvery = 2 * time.Second
)

// keepFlushing gives old records their files until ctx ends.
func (s *Store) keepFlushing(ctx context.Context) {
	trouble := s.troubleLog("small checkpoints stay in the journal")
	for {
		select {
		case <-s.hasSmall:
		case <-ctx.Done():
			return
		}
		err := s.writeError(s.disk.journal.flush(ctx, flushAge))
		trouble(ctx, err)
		if err != nil || s.disk.journal.used() > 0 {
			s.noteSmall()
		}
		sleep.For(ctx, flushEvery)
	}
}

// noteSmall wakes keepFlushing. It doesn't block.
func (s *Store) noteSmall() { signal(s.hasSmall) }

// close ends the appends. The records stay in the file for the next process.
func (j *journal) close() {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.isClosed = true
	j.closeFile()
}

// flush gives the records that are due their files, until ctx ends or one fails. It then tidies the journal.
func (j *journal) flush(ctx context.Context, age time.Duration) error {
	var err error
	if due := j.due(age); len(due) > 0 {
		err = j.moveToFiles(ctx, due)
	}
	return errors.Join(err, j.tidy(age))
}

// due returns the records of at least that age, once they are half of all or the journal is half full. While most
// are younger, calls replace the records anyway, and a file costs more than a call.
func (j *journal) due(age time.Duration) map[fileName]*record {
	j.mu.Lock()
	defer j.mu.Unlock()
	old, now := map[fileName]*record{}, time.Now()
	for name, r := range j.records {
		if now.Sub(r.added) >= age {
			old[name] = r
		}
	}
	if 2*len(old) < len(j.records) && 2*j.bytes < maxJournal {
		return nil
	}
	return old
}

func (j *journal) moveToFiles(ctx context.Context, due map[fileName]*record) error {
	if err := j.disk.create(); err != nil {
		return err
	}
	written := make(chan fileName, len(due))
	writers, ctx := errgroup.WithContext(ctx)
	writers.SetLimit(helpersPerTransfer)
	for name, r := range due {
		if ctx.Err() != nil {
			break
		}
		writers.Go(func() error {
			err := j.writeFile(name, r)
			if err == nil {
				written <- name
			}
			return err
		})
	}
	failure := writers.Wait()
	close(written)
	if err := errors.Join(j.disk.syncFolder(chunksFolder), j.disk.syncFolder(manifestsFolder)); err != nil {
		return err
	}
	for name := range written {
		j.dropUnlessNewer(name, due[name])
	}
	return failure
}

// writeFile makes no file for a record that is removed meanwhile.
func (j *journal) writeFile(n fileName, r *record) error {
	temp, err := j.disk.stage(r.data)
	if err != nil {
		return err
	}
	j.naming.RLock()
	defer j.naming.RUnlock()
	if j.read(n) == nil {
		return os.Remove(temp)
	}
	return files.Publish(temp, j.disk.pathOf(n))
}

// dropUnlessNewer spares a record that was added anew, since its file may have been removed in between.
func (j *journal) dropUnlessNewer(n fileName, r *record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.records[n] == r {
		j.drop(n)
	}
}

// tidy removes a journal that has no records. It rewrites one that someone else has removed, and one of at least
// that age, so that the data of closed sessions leaves the disk.
func (j *journal) tidy(age time.Duration) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	switch {
	case !j.exists:
		return nil
	case j.used() > 0 && j.isInPlace() && time.Since(j.rewritten) < age:
		return nil
	case j.used() > 0:
		return j.rewrite(nil)
	}
	j.closeFile()
	err := ignoreMissing(os.Remove(j.path()))
	j.exists = err != nil
	return err
}
