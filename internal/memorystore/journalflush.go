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
	// flushAge is how long a record stays in the journal before it gets its file.
	flushAge   = 30 * time.Second
	flushEvery = 2 * time.Second
	// lastFlushWait bounds the flush at the end of Run. The rest stays in the journal.
	lastFlushWait = time.Second
)

// keepFlushing gives old records their files, and learns which nodes read journals, until ctx ends.
func (s *Store) keepFlushing(ctx context.Context) {
	trouble := s.troubleLog("small checkpoints stay in the journal")
	for {
		select {
		case <-s.hasSmall:
		case <-ctx.Done():
			return
		}
		if s.peers != nil {
			s.peers.askAboutJournals(ctx)
		}
		trouble(ctx, s.disk.journal.flush(ctx, flushAge))
		if s.disk.journal.used() > 0 {
			s.noteSmall()
		}
		sleep.For(ctx, flushEvery)
	}
}

// noteSmall wakes keepFlushing. It doesn't block.
func (s *Store) noteSmall() {
	select {
	case s.hasSmall <- struct{}{}:
	default:
	}
}

// closeJournal leaves a folder of format 1, if that takes little time.
func (s *Store) closeJournal(ctx context.Context) {
	j := s.disk.journal
	j.writing.Lock()
	j.isClosed = true
	j.closeFile()
	j.writing.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastFlushWait)
	defer cancel()
	if err := j.flush(ctx, 0); err != nil || j.used() > 0 {
		s.log.Info("small checkpoints stay in the journal until the next start", "error", err)
	}
}

// flush gives the records of at least that age their files, until ctx ends. It removes a journal without records.
func (j *journal) flush(ctx context.Context, age time.Duration) error {
	flushed := map[fileName]*record{}
	var writers errgroup.Group
	writers.SetLimit(helpersPerTransfer)
	for name, r := range j.all() {
		if time.Since(r.added) >= age && ctx.Err() == nil {
			flushed[name] = r
			writers.Go(func() error { return j.writeFile(name, r) })
		}
	}
	if len(flushed) > 0 {
		if err := errors.Join(writers.Wait(), j.disk.syncFolder(chunksFolder), j.disk.syncFolder(manifestsFolder)); err != nil {
			return errors.Join(err, j.tidy())
		}
		j.dropAll(flushed)
	}
	return j.tidy()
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

// dropAll spares a record that was added anew, since its file may have been removed in between.
func (j *journal) dropAll(flushed map[fileName]*record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for name, r := range flushed {
		if j.records[name] == r {
			j.drop(name)
		}
	}
}

// tidy removes a journal that has no records, and writes one again that someone else has removed.
func (j *journal) tidy() error {
	j.writing.Lock()
	defer j.writing.Unlock()
	switch {
	case !j.exists:
		return nil
	case j.used() > 0 && (j.isClosed || j.isInPlace()):
		return nil
	case j.used() > 0:
		return j.rewrite(nil)
	}
	j.closeFile()
	if err := ignoreMissing(os.Remove(j.path())); err != nil {
		return err
	}
	err := j.disk.setFormat(Format)
	j.exists = err != nil
	return err
}
