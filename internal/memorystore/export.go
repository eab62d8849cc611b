package memorystore

import (
	"context"
	"io"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

var _ checkpoint.Archiver = (*Store)(nil)

// export implements checkpoint.Export. It has one manifest at a time in memory, and the hashes of the
// chunks that it has written.
type export struct {
	s      *Store
	remote *remotePins // nil: the host has no other nodes

	manifests []hash            // in the order of the pins
	holders   map[hash][]string // the other nodes that have pinned each manifest
	local     []hash            // pinned on this node
}

// Export implements [checkpoint.Archiver].
func (s *Store) Export() checkpoint.Export { return s.newExport() }

func (s *Store) newExport() *export {
	e := &export{s: s, holders: map[hash][]string{}}
	if s.peers != nil {
		e.remote = newRemotePins(s.peers)
	}
	return e
}

// Pin implements checkpoint.Export.
func (e *export) Pin(ctx context.Context, of checkpoint.Row) error {
	h := of.Manifest
	if _, isPinned := e.holders[h]; isPinned {
		return nil
	}
	var holders []string
	localErr := e.s.pinWhole(h)
	switch {
	case localErr == nil:
		e.local = append(e.local, h)
	case e.remote == nil:
		return errdefs.New(errdefs.NotFound, "in %s, %s", e.s.cfg.Dir, errdefs.MessageOf(localErr))
	default:
		var failed failures
		holders, failed = e.remote.pin(ctx, h, of.Nodes)
		if ctx.Err() != nil {
			return errdefs.Ended(ctx, "while the checkpoints for a backup were looked for")
		}
		if len(holders) == 0 {
			self, _, _ := e.s.peers.members()
			return errdefs.New(errdefs.NotFound, "%s", append(failures{{self, localErr}}, failed...))
		}
	}
	e.manifests, e.holders[h] = append(e.manifests, h), holders
	return nil
}

// Write implements checkpoint.Export.
func (e *export) Write(ctx context.Context, to io.Writer) (map[hash]error, error) {
	w := newArchiveWriter(to)
	unread := map[hash]error{}
	written := map[hash]struct{}{}
	writeManifest := func(r *reader) error { return w.write(frameManifest, r.m.hash, r.m.encoded) }
	writeChunks := func(r *reader) error { return r.archiveChunks(ctx, w, written) }
	for _, pass := range []func(*reader) error{writeManifest, writeChunks} {
		if err := e.readEach(ctx, pass, unread, &w.err); err != nil {
			return nil, err
		}
	}
	return unread, w.end()
}

// readEach passes use a reader for each manifest that isn't in unread, and adds those to unread that fail.
// It gives up once use has set writeErr, the failure of the backup's destination.
func (e *export) readEach(ctx context.Context, use func(*reader) error, unread map[hash]error, writeErr *error) error {
	for _, h := range e.manifests {
		if unread[h] != nil {
			continue
		}
		err := e.read(ctx, h, use)
		switch {
		case ctx.Err() != nil:
			return errdefs.Ended(ctx, "while checkpoints were written to a backup")
		case *writeErr != nil:
			return *writeErr
		case err != nil:
			unread[h] = err
		}
	}
	return nil
}

// Close implements checkpoint.Export.
func (e *export) Close() {
	for _, h := range e.local {
		e.s.unpin(h)
	}
	if e.remote != nil {
		e.remote.close()
	}
}

// read passes a reader to use. The reader stores nothing that it fetches, since the checkpoints of a whole
// cluster would take the room of this node's sessions.
func (e *export) read(ctx context.Context, h hash, use func(*reader) error) error {
	m, err := e.s.disk.readManifest(h)
	r := &reader{s: e.s, m: m, nodes: e.holders[h]}
	if err != nil {
		err = r.fetchManifest(ctx, h, err)
	}
	if err != nil {
		return err
	}
	return use(r)
}

// archiveChunks writes the chunks that aren't in written, and adds them to it.
func (r *reader) archiveChunks(ctx context.Context, w *archiveWriter, written map[hash]struct{}) error {
	rest := slices.DeleteFunc(slices.Clone(r.m.distinct), func(chunk ref) bool {
		_, isWritten := written[chunk.hash]
		return isWritten
	})
	return r.each(ctx, rest, func(data []byte) error {
		h := rest[0].hash
		rest = rest[1:]
		written[h] = struct{}{}
		return w.write(frameChunk, h, data)
	})
}
