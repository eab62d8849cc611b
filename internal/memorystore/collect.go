package memorystore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// collectPause is the least time between two regular collections.
	collectPause = time.Second
	// collectEvery is the most time between two collections while the store has files, unless scanRest is longer.
	collectEvery = 3 * time.Second
	// growthPerCheckpoint is how many new bytes, for each checkpoint in the store, end the collector's scanRest.
	growthPerCheckpoint = 1 << 10
	// consistentWait bounds a collection's wait for a majority.
	consistentWait = 2 * time.Second
	// roomPoll is how often a write that waits for a collection looks for room.
	roomPoll = 20 * time.Millisecond
	// lastCollectWait bounds the collection at the end of Run.
	lastCollectWait = 250 * time.Millisecond
)

// Discard implements [checkpoint.Store].
func (s *Store) Discard(manifest checkpoint.Hash) {
	origin, isKnown := s.index.originOf(manifest)
	if !isKnown {
		return
	}
	if slices.Contains(s.cfg.Registry.Manifests(), manifest) {
		s.log.Warn("a checkpoint that a session names isn't discarded", "session", origin.Session, "manifest", manifest)
		return
	}
	if errors.Join(s.index.removeManifests(manifest), s.sweep(context.Background())) != nil {
		s.noteChange() // the collector tries again, and reports the error
	}
}

// noteChange asks for a collection. It doesn't block.
func (s *Store) noteChange() { signal(s.changed) }

// keepCollecting builds the index once the folder is open, and then collects until ctx ends.
func (s *Store) keepCollecting(ctx context.Context) {
	if !s.awaitOpen(ctx) {
		return
	}
	trouble := s.troubleLog("some files of checkpoints can't be removed")
	unread := s.troubleLog("a manifest can't be read, so the chunks of earlier processes stay; repair or remove its file")
	unread(ctx, s.load(ctx))
	close(s.loaded)
	for {
		trouble(ctx, s.collect(ctx))
		if !s.restCollector(ctx) || !s.awaitChange(ctx) {
			break
		}
		unread(ctx, s.load(ctx))
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastCollectWait)
	defer cancel()
	trouble(last, s.collect(last))
}

// awaitOpen opens a folder that exists, or waits for the first use. It reports whether ctx has lasted.
func (s *Store) awaitOpen(ctx context.Context) bool {
	trouble := s.troubleLog("the memory of sessions can't be used")
	for {
		_, err := s.openIfExists()
		trouble(ctx, err)
		var again <-chan time.Time
		if err != nil {
			again = time.After(collectEvery)
		}
		select {
		case <-s.opened:
			return true
		case <-again:
		case <-ctx.Done():
			return false
		}
	}
}

// restCollector follows a collection, and reports whether ctx has lasted. Growth ends the rest early, so that many idle
// sessions don't let the garbage of a busy session pile up.
func (s *Store) restCollector(ctx context.Context) bool {
	was := s.index.usage()
	until := time.Now().Add(scanRest(was.Checkpoints))
	for sleep.For(ctx, collectPause) {
		if !time.Now().Before(until) || s.index.usage().Bytes-was.Bytes >= int64(was.Checkpoints)*growthPerCheckpoint {
			return true
		}
	}
	return false
}

// awaitChange waits until a collection may find something, and reports whether ctx has lasted. An empty
// store has no timer.
func (s *Store) awaitChange(ctx context.Context) bool {
	var due <-chan time.Time
	if u := s.index.usage(); u.Checkpoints > 0 || u.Chunks > 0 || len(s.backlog.unread) > 0 {
		due = time.After(collectEvery - collectPause)
	}
	select {
	case <-s.changed:
	case <-due:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// troubleLog returns a function that logs the first of a series of errors.
func (s *Store) troubleLog(message string) func(context.Context, error) {
	wasFailing := false
	return func(ctx context.Context, err error) {
		if err != nil && !wasFailing && ctx.Err() == nil {
			s.log.Error(message, "error", err)
		}
		wasFailing = err != nil
	}
}

// collect removes the manifests that nobody can need any more, and the chunks that no manifest names.
func (s *Store) collect(ctx context.Context) error {
	if err := s.collecting.take(ctx); err != nil {
		return err
	}
	defer s.collecting.release()
	var failure error
	for batch := range slices.Chunk(slices.Collect(maps.Keys(s.garbage(ctx))), removalBatch) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		failure = cmp.Or(s.index.removeManifests(batch...), failure)
		if failure == nil { // The room is free from now on, and not only at the end.
			failure = s.sweep(ctx)
		}
	}
	return cmp.Or(s.sweep(ctx), failure)
}

// collectUntil collects until isDone, which it asks now and then, or until no garbage is left. So a write
// that needs room doesn't wait for all of a long collection, its own or another's.
func (s *Store) collectUntil(ctx context.Context, isDone func() bool) {
	var collector sync.WaitGroup
	defer collector.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	collector.Go(func() {
		defer stop()
		_ = s.collect(ctx) // The regular collection reports what can't be removed.
	})
	for {
		hasEnded := !sleep.For(ctx, roomPoll)
		if isDone() || hasEnded {
			return
		}
	}
}

// garbage finds the manifests that no row names, or ever will. Without a majority it finds none.
func (s *Store) garbage(ctx context.Context) map[hash]checkpoint.Origin {
	if s.index.usage().Checkpoints == 0 {
		return nil
	}
	found := s.index.idleExcept(s.cfg.Registry.Manifests())
	s.keepWritable(found)
	if len(found) == 0 {
		return nil
	}
	if err := s.catchUp(ctx, consistentWait); err != nil {
		s.log.Debug("no checkpoint is removed without a majority", "error", err)
		return nil
	}
	// The origins are read before the rows. A write that commits between the two reads then either had
	// an origin that was still writable, or shows in the rows. In the other order it would hide from both.
	s.keepWritable(found)
	for _, h := range s.cfg.Registry.Manifests() {
		delete(found, h)
	}
	return found
}

// keepWritable takes the manifests out of candidates whose origins can still be written.
func (s *Store) keepWritable(candidates map[hash]checkpoint.Origin) {
	maps.DeleteFunc(candidates, func(_ hash, origin checkpoint.Origin) bool {
		row, exists := s.cfg.Registry.Row(origin.Session)
		return exists && row.Epoch == origin.Epoch && row.Number < origin.Number
	})
}

// sweep removes the chunks that no manifest names. It returns the error of one that stays.
func (s *Store) sweep(ctx context.Context) (failure error) {
	for batch := range slices.Chunk(s.index.unusedChunks(), removalBatch) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := s.index.removeChunks(batch...); err != nil {
			failure = err
		}
	}
	return failure
}
