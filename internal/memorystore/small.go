package memorystore

import (
	"context"
	"crypto/sha256"
	"encoding/binary"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxBatch is how many small checkpoints one message has at most.
const maxBatch = 32

// small is a whole checkpoint of one chunk, which matches its manifest.
type small struct {
	m     *manifest
	chunk []byte
}

// commitSmall stores the checkpoint that has come with the worker's answer, and returns when it's durable.
func (up *upload) commitSmall(ctx context.Context) (_ checkpoint.Stored, err error) {
	if up.m != nil || len(up.chunk) > checkpoint.MaxSmall {
		return checkpoint.Stored{}, errdefs.New(errdefs.Protocol, "the worker's answer has a second checkpoint, or one that is too large")
	}
	sum := sha256.Sum256(up.chunk)
	list := binary.BigEndian.AppendUint32(sum[:], uint32(len(up.chunk))) //nolint:gosec // it's at most MaxSmall
	if up.m, err = newManifest(up.Origin, up.layout, list); err != nil {
		return checkpoint.Stored{}, errdefs.Wrap(errdefs.Protocol, err, "the worker's checkpoint")
	}
	if err := up.checkSize(); err != nil {
		return checkpoint.Stored{}, err
	}
	if up.isUnchanged(up.readBase()) {
		return checkpoint.Stored{Manifest: up.m.hash, Size: up.m.size}, nil
	}
	if err := up.s.uploads.take(ctx); err != nil {
		return checkpoint.Stored{}, err
	}
	defer up.s.uploads.release()
	if err := up.s.storeSmall(ctx, small{up.m, up.chunk}); err != nil {
		return checkpoint.Stored{}, err
	}
	return checkpoint.Stored{Manifest: up.m.hash, Size: up.m.size, Written: int64(len(up.chunk))}, nil
}

// storeSmall returns when the checkpoints are durable, in the journal if that can take them.
func (s *Store) storeSmall(ctx context.Context, all ...small) error {
	s.hasHadSmall.Store(true)
	defer s.noteSmall()
	fits := s.disk.journal.used() < maxJournal && !s.cfg.NoSync && (s.peers == nil || s.peers.allReadJournals())
	for _, one := range all {
		if _, err := s.reserve(ctx, one.m, func(m *manifest) []ref { return m.distinct }); err != nil {
			return err
		}
		defer s.unpin(one.m.hash)
		fits = fits && len(one.m.encoded) <= checkpoint.MaxSmall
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
