package memorystore

import (
	"context"
	"io"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// ExportingTo returns the store as an archiver whose exports go to a sink, and write nothing to the backup's file.
func (s *Store) ExportingTo(sink checkpoint.Sink) checkpoint.Archiver { return sinkArchiver{s, sink} }

type sinkArchiver struct {
	*Store

	sink checkpoint.Sink
}

// Export implements checkpoint.Archiver.
func (a sinkArchiver) Export() checkpoint.Export {
	return &sinkExport{export: a.newExport(), sink: a.sink}
}

type sinkExport struct {
	*export

	sink    checkpoint.Sink
	sinkErr error
}

// Pin implements checkpoint.Export.
func (e *sinkExport) Pin(ctx context.Context, of checkpoint.Row) error {
	_, wasPinned := e.holders[of.Manifest]
	err := e.export.Pin(ctx, of)
	if err == nil && !wasPinned {
		e.sink.Expect(of.Size)
	}
	return err
}

// Write implements checkpoint.Export.
func (e *sinkExport) Write(ctx context.Context, _ io.Writer) (map[hash]error, error) {
	unread := map[hash]error{}
	send := func(r *reader) error { return e.send(ctx, r) }
	if err := e.readEach(ctx, send, unread, &e.sinkErr); err != nil {
		return nil, err
	}
	return unread, nil
}

func (e *sinkExport) send(ctx context.Context, r *reader) error {
	rest := slices.DeleteFunc(slices.Clone(r.m.distinct), func(chunk ref) bool { return e.sink.Has(chunk.exported()) })
	err := r.each(ctx, rest, func(data []byte) error {
		e.sinkErr = e.sink.AddChunk(rest[0].exported(), data)
		rest = rest[1:]
		return e.sinkErr
	})
	if err != nil {
		return err
	}
	c := checkpoint.Content{ID: r.m.hash, Session: r.m.origin.Session, Layout: r.m.layout}
	for _, chunk := range r.m.chunks {
		c.Chunks = append(c.Chunks, chunk.exported())
	}
	e.sinkErr = e.sink.AddCheckpoint(c)
	return e.sinkErr
}

func (r ref) exported() checkpoint.Chunk { return checkpoint.Chunk{Hash: r.hash, Size: int64(r.size)} }
