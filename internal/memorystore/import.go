package memorystore

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// importing is an archive on its way to the disk.
type importing struct {
	s      *Store
	writer *writer

	wanted  map[hash]bool
	renamed map[hash]hash    // the new hash of each wanted manifest; those manifests are pinned
	needed  map[ref]struct{} // their chunks that haven't come yet
}

// Import implements [checkpoint.Archiver].
func (s *Store) Import(ctx context.Context, from io.Reader, wanted []checkpoint.Hash) (checkpoint.Imported, error) {
	in := &importing{s: s, writer: s.newWriter(nil), wanted: map[hash]bool{}, renamed: map[hash]hash{}, needed: map[ref]struct{}{}}
	for _, h := range wanted {
		in.wanted[h] = true
	}
	whole, err := in.run(ctx, newArchiveReader(from))
	if err != nil {
		in.discard(context.WithoutCancel(ctx))
		return checkpoint.Imported{}, err
	}
	imported := checkpoint.Imported{Manifests: whole, Release: in.release}
	if s.peers != nil {
		imported.Nodes = []string{s.peers.ID()} // The sessions' owners make the second copies.
	}
	return imported, nil
}

func (in *importing) run(ctx context.Context, r *archiveReader) (whole map[hash]hash, err error) {
	for ctx.Err() == nil {
		f, err := r.next()
		switch {
		case err != nil:
		case f.tag == frameEnd:
			return in.finish()
		case f.tag == frameManifest:
			err = in.takeManifest(ctx, f)
		case f.tag == frameRebuilt:
			f.hash, f.data = hash(f.data), f.data[len(f.hash):]
			err = in.takeManifest(ctx, f)
		default:
			in.takeChunk(f)
		}
		if err == nil {
			err = in.writer.err()
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errdefs.Ended(ctx, "while checkpoints were read from a backup")
}

// takeManifest stores a wanted manifest under a new origin, which no session can write. With its old hash,
// the manifest could be one that some node has found unnamed, and is about to remove.
func (in *importing) takeManifest(ctx context.Context, f frame) error {
	if !in.wanted[f.hash] {
		return nil
	}
	delete(in.wanted, f.hash)
	m, err := parseManifest(f.hash, f.data)
	if err == nil {
		origin := checkpoint.Origin{Session: m.origin.Session, Number: rand.Uint64()} //nolint:gosec // tells manifests apart, protects nothing
		m, err = newManifest(origin, m.layout, m.list)
	}
	if errors.Is(err, errNewerFormat) {
		return errdefs.Wrap(errdefs.VersionMismatch, err, "a checkpoint of the backup can't be read")
	}
	if err != nil {
		return badArchive("manifest %s: %v", f.hash, err)
	}
	if err := in.s.open(); err != nil {
		return err
	}
	if _, err := in.s.admit(ctx, m); err != nil {
		return err
	}
	in.renamed[f.hash] = m.hash
	in.s.index.markStored(m.hash)
	for _, chunk := range m.distinct {
		in.needed[chunk] = struct{}{}
	}
	in.writer.do(func() error { return in.s.disk.write(in.s.disk.manifestPath(m.hash), m.encoded) })
	return nil
}

func (in *importing) takeChunk(f frame) {
	chunk := ref{hash: f.hash, size: uint32(len(f.data))} //nolint:gosec // it's at most maxChunkSize
	if _, isNeeded := in.needed[chunk]; !isNeeded {
		f.free()
		return
	}
	delete(in.needed, chunk)
	in.writer.do(func() error {
		defer f.free()
		return in.writer.writeChunk(f.hash, f.data)
	})
}

// finish makes the files durable, and returns the part of renamed whose chunks have all come.
func (in *importing) finish() (map[hash]hash, error) {
	if len(in.renamed) == 0 {
		return nil, nil
	}
	if err := in.writer.flush(); err != nil {
		return nil, err
	}
	if len(in.needed) == 0 {
		return in.renamed, nil
	}
	isLacking := func(chunk ref) bool {
		_, isNeeded := in.needed[chunk]
		return isNeeded
	}
	whole := map[hash]hash{}
	for old, h := range in.renamed {
		m, err := in.s.disk.readManifest(h)
		if err != nil {
			return nil, in.s.diskError(err)
		}
		if !slices.ContainsFunc(m.distinct, isLacking) {
			whole[old] = h
		}
	}
	return whole, nil
}

// release leaves the checkpoints to the collector, which keeps those that a row names.
func (in *importing) release() {
	for _, h := range in.renamed {
		in.s.unpin(h)
	}
	in.s.noteChange()
}

// discard removes what was written. The collector tries again for a file that stays, and reports the error.
func (in *importing) discard(ctx context.Context) {
	in.writer.abort()
	in.release()
	for _, h := range in.renamed {
		_ = in.s.index.removeManifests(h)
	}
	_ = in.s.sweep(ctx)
}
