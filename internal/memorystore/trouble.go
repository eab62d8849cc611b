package memorystore

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// roomCheckEvery is how often a store that is in use looks at its room.
	roomCheckEvery = time.Second
	// smallestCheckpoint is a manifest and one chunk.
	smallestCheckpoint = 2 * blockSize
	// A store has room, whatever it has refused, if a quarter of its capacity or ampleRoom is free.
	ampleShare = 4
	ampleRoom  = 256 << 20
	// refusalCounts is how long the whole size of a refused checkpoint counts. After that, one chunk must fit.
	refusalCounts = time.Minute
	// probeFile has no hash as its name, so nothing takes it for a chunk or a manifest.
	probeFile = "probe"
)

// roomWatch is what a store knows of its own room.
type roomWatch struct {
	refused chan struct{}           // capacity 1: there's a new refusal
	last    atomic.Pointer[refusal] // nil: the store has had room since its last refusal
	trouble atomic.Pointer[error]   // nil: the store has room
}

// refusal is a write that the store didn't make.
type refusal struct {
	bytes int64
	at    time.Time
}

// Trouble says why the store has no room for checkpoints; nil: it has room, or the host has no other nodes.
// It reads memory alone.
func (s *Store) Trouble() error {
	if trouble := s.room.trouble.Load(); trouble != nil {
		return *trouble
	}
	return nil
}

// noteRefusal has the store look at its room. It doesn't block.
func (s *Store) noteRefusal(bytes int64) {
	s.room.last.Store(&refusal{bytes: bytes, at: time.Now()})
	signal(s.room.refused)
}

// writeError is diskError for a write. It notes the refusal, unless err has a reason, and so isn't the disk's.
func (s *Store) writeError(err error) error {
	if _, hasReason := errors.AsType[*errdefs.Error](err); err != nil && !hasReason {
		s.noteRefusal(maxChunkSize)
	}
	return s.diskError(err)
}

// keepWatchingRoom keeps Trouble current from the store's first use on, until ctx ends.
func (s *Store) keepWatchingRoom(ctx context.Context) {
	select {
	case <-s.loaded:
	case <-s.room.refused:
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		s.updateTrouble(time.Now())
		select {
		case <-s.room.refused:
		case <-time.After(roomCheckEvery):
		case <-ctx.Done():
		}
	}
}

func (s *Store) updateTrouble(now time.Time) {
	last := s.room.last.Load()
	if err := s.findTrouble(last, now); err != nil {
		if s.room.trouble.Swap(&err) == nil {
			s.log.Error("this node has no room for checkpoints, so new sessions go to nodes that have", "error", err)
		}
		return
	}
	s.room.last.CompareAndSwap(last, nil)
	if s.room.trouble.Swap(nil) != nil {
		s.log.Warn("this node has room for checkpoints again")
	}
}

// findTrouble fails unless the write that was last refused would succeed now. Without such a write it only counts bytes.
func (s *Store) findTrouble(last *refusal, now time.Time) error {
	if last == nil {
		return s.checkFree(smallestCheckpoint)
	}
	needed := min(last.bytes, s.capacity()/ampleShare, ampleRoom)
	if now.Sub(last.at) >= refusalCounts {
		needed = min(needed, maxChunkSize)
	}
	needed = max(needed, smallestCheckpoint)
	if err := s.checkFree(needed); err != nil {
		return err
	}
	return s.diskError(s.probe(min(needed, maxChunkSize)))
}

// capacity is the store's limit, or the size of its disk if that is less.
func (s *Store) capacity() int64 {
	_, size := s.disk.space(s.cfg.Dir)
	return min(cmp.Or(size, math.MaxInt64), cmp.Or(s.cfg.Limit, math.MaxInt64))
}

// checkFree refuses bytes that the limit or the disk has no room for.
func (s *Store) checkFree(needed int64) error {
	if s.cfg.Limit > 0 && s.index.usage().Bytes+needed > s.cfg.Limit {
		return s.aboveLimit(needed)
	}
	return s.checkDisk(needed)
}

// probe writes a file into each folder as a checkpoint does, and removes it.
func (s *Store) probe(size int64) error {
	if err := s.open(); err != nil {
		return err
	}
	if err := s.disk.create(); err != nil {
		return err
	}
	data := make([]byte, size)
	for _, folder := range []string{chunksFolder, manifestsFolder} {
		path := filepath.Join(s.cfg.Dir, folder, probeFile)
		if err := s.disk.write(path, data); err != nil {
			return err
		}
		if err := errors.Join(os.Remove(path), s.disk.syncFolder(folder)); err != nil {
			return err
		}
	}
	return nil
}

// openToWrite is open, and notes a failure as a refusal.
func (s *Store) openToWrite() error {
	err := s.open()
	if err != nil {
		s.noteRefusal(smallestCheckpoint)
	}
	return err
}
