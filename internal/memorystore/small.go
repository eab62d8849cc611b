package memorystore

import (
	"context"

	"golang.org/x/sync/errgroup"
)

const (
	// maxSmall is the size in bytes of the largest chunk, and of the largest manifest, that the journal takes.
	maxSmall = 32 << 10
	// maxBatch is how many small checkpoints one message has at most.
	maxBatch = 32
)

// small is a whole checkpoint of one chunk, which matches its manifest.
type small struct {
	m     *manifest
	chunk []byte
}

// storeSmall returns when the checkpoints are durable, in the journal if that can take them.
func (s *Store) storeSmall(ctx context.Context, all ...small) error {
	defer s.noteSmall()
	fits := s.disk.journal.used() < maxJournal && !s.cfg.NoSync
	for _, one := range all {
		if _, err := s.reserve(ctx, one.m, func(m *manifest) []ref { return m.distinct }); err != nil {
			return err
		}
		defer s.unpin(one.m.hash)
		fits = fits && len(one.m.encoded) <= maxSmall
	}
	if !fits {
		return s.writeFiles(all)
	}
	// The pins must last until the write has ended.
	if err := s.disk.journal.appends.share(context.WithoutCancel(ctx), all...); err != nil {
		s.log.Debug("small checkpoints get files, since the journal can't be written", "error", err)
		return s.writeFiles(all)
	}
	for _, one := range all {
		s.index.markIntact(one.m.chunks[0].hash)
		s.index.markStored(one.m.hash)
	}
	s.noteChange()
	return nil
}

// writeFiles stores pinned checkpoints as larger ones are stored, and all at once.
func (s *Store) writeFiles(all []small) error {
	if err := s.disk.create(); err != nil {
		return s.writeError(err)
	}
	var writers errgroup.Group
	for _, one := range all {
		writers.Go(func() error {
			w := s.newWriter(one.m)
			defer w.abort()
			w.stageManifest()
			_ = w.putChunk(one.m.chunks[0], buffer{data: one.chunk}) // commit returns its error
			return w.commit()
		})
	}
	return writers.Wait()
}
