package memorystore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxDeadBytes is by how much a stored checkpoint may exceed the one that its patch gives. A token's share counts only the latter.
const maxDeadBytes = 2 * checkpoint.MaxPatch

// MayPatch implements [checkpoint.Store].
func (s *Store) MayPatch(of checkpoint.Row) bool {
	storedSize, isSound := s.index.sizeIfSound(of.Manifest)
	if !isSound || s.Trouble() != nil || storedSize > of.Size+maxDeadBytes {
		return false
	}
	used, limit := s.Room()
	if (limit > 0 && used+checkpoint.MaxPatch > limit) || s.checkDisk(checkpoint.MaxPatch) != nil {
		return false
	}
	view := s.view()
	return len(view.members) == 1 || view.isEnough(view.live(of.Nodes))
}

// Fold implements [checkpoint.Store].
func (s *Store) Fold(ctx context.Context, of checkpoint.Row, as checkpoint.Origin, limit int64) (checkpoint.Stored, error) {
	if err := s.openToWrite(); err != nil {
		return checkpoint.Stored{}, err
	}
	if err := s.uploads.take(ctx); err != nil {
		return checkpoint.Stored{}, err
	}
	defer s.uploads.release()
	p, err := s.openPatched(ctx, of)
	if err != nil {
		return checkpoint.Stored{}, err
	}
	defer p.close()
	only, err := p.hashNewChunks(ctx)
	if err != nil {
		return checkpoint.Stored{}, err
	}
	m, err := newManifest(as, p.layout, p.list())
	if err != nil {
		return checkpoint.Stored{}, errdefs.Wrap(errdefs.Protocol, err, "the worker's checkpoint")
	}
	if err := checkSize(m, limit); err != nil {
		return checkpoint.Stored{}, err
	}
	if only != nil {
		return checkpoint.Stored{Manifest: m.hash, Size: m.size, Written: int64(len(only))}, s.storeSmall(ctx, small{m, only})
	}
	written, err := s.writePatched(ctx, p, m)
	return checkpoint.Stored{Manifest: m.hash, Size: m.size, Written: written}, err
}

// hashNewChunks gives the new chunks their hashes. If the checkpoint is one new chunk that the journal takes, it returns that.
func (p *patched) hashNewChunks(ctx context.Context) (only []byte, err error) {
	var places []int
	var fresh []patchedChunk
	for i, c := range p.chunks {
		if !c.isStored {
			places, fresh = append(places, i), append(fresh, c)
		}
	}
	err = p.each(ctx, fresh, func(data []byte) error {
		p.chunks[places[0]].hash, places = sha256.Sum256(data), places[1:]
		if len(p.chunks) == 1 && len(data) <= maxSmall {
			only = bytes.Clone(data)
		}
		return nil
	})
	return only, err
}

// writePatched stores the manifest of a patched checkpoint, with the chunks that this node lacks.
func (s *Store) writePatched(ctx context.Context, p *patched, m *manifest) (written int64, err error) {
	lacking, err := s.admit(ctx, m)
	if err != nil {
		return 0, err
	}
	defer s.unpin(m.hash)
	w := s.newWriter(m)
	defer w.abort()
	w.stageManifest()
	isLacking := map[ref]bool{}
	for _, r := range lacking {
		isLacking[r] = true
	}
	rest := slices.DeleteFunc(slices.Clone(p.chunks), func(c patchedChunk) bool { return c.isStored && !isLacking[c.ref] })
	err = p.each(ctx, rest, func(data []byte) error {
		r, b := rest[0].ref, newBuffer(len(data))
		rest = rest[1:]
		copy(b.data, data)
		return w.putChunk(r, b)
	})
	if err == nil {
		err = w.commit()
	}
	return w.written.Load(), err
}
