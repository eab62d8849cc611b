package memorystore

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// purgeWait is how long Purge waits for the transfers that use checkpoints which nobody needs any more.
const purgeWait = 20 * time.Second

// Purge blocks until the folder has no byte of the checkpoints that no session needed at the call. It needs [Store.Run], and a
// majority. It fails if a transfer, such as a backup, keeps one of them for long.
func (s *Store) Purge(ctx context.Context) error {
	if isOpen, err := s.openIfExists(); !isOpen {
		return err
	}
	select {
	case <-s.loaded:
	case <-ctx.Done():
		return ctx.Err()
	}
	if s.hasUnread.Load() {
		return errors.New("a manifest can't be read, so the chunks of earlier processes stay; the node's log names the file")
	}
	left, giveUp := s.index.origins(), time.Now().Add(purgeWait)
	for {
		if err := s.collect(ctx); err != nil {
			return err
		}
		s.keepUnneeded(left)
		if len(left) == 0 {
			// Another goroutine may have removed the last manifest after the collection.
			return errors.Join(s.sweep(ctx), s.disk.journal.tidy(0))
		}
		if time.Now().After(giveUp) || !sleep.For(ctx, 5*roomPoll) {
			return errors.New("a backup or another transfer still uses old checkpoints, or the node has no majority")
		}
	}
}

// keepUnneeded takes the manifests out of some that are gone, or that a session names or may yet name.
func (s *Store) keepUnneeded(some map[hash]checkpoint.Origin) {
	s.keepWritable(some)
	for _, h := range s.cfg.Registry.Manifests() {
		delete(some, h)
	}
	maps.DeleteFunc(some, func(h hash, _ checkpoint.Origin) bool { return !s.index.has(h) })
}

// origins lists all manifests, also the pinned ones.
func (x *index) origins() map[hash]checkpoint.Origin {
	x.mu.Lock()
	defer x.mu.Unlock()
	all := make(map[hash]checkpoint.Origin, len(x.manifests))
	for h, e := range x.manifests {
		all[h] = e.origin
	}
	return all
}

func (x *index) has(h hash) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.manifests[h] != nil
}
