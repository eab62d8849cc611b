package memorystore

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A checkpoint's files may exceed the session's limit by an eighth of it and minPadding. The SDK needs a
// sixteenth: all but two of its parts have at least 64 KiB, and each part wastes less than a block.
const (
	paddingShare = 8
	minPadding   = maxSessionID + 8*blockSize
)

// upload is one checkpoint on its way from a worker to the disk.
type upload struct {
	checkpoint.Upload

	s     *Store
	taken func() // calls Upload.Taken once

	m       *manifest // the base itself, if nothing has changed
	leftOut []checkpoint.LeftOut
	writer  *writer  // nil: nothing is to be written
	held    []func() // each gives back a slot or a pin
}

// read reads what a worker sends, and begins to write it.
func (up *upload) read(ctx context.Context, w wire) error {
	if err := w.awaitManifest(up.taken); err != nil {
		return err
	}
	if err := up.s.uploads.take(ctx); err != nil {
		return err
	}
	up.held = append(up.held, up.s.uploads.release)
	if err := up.readManifest(ctx, w); err != nil {
		return err
	}
	if up.To != "" {
		return up.relay(ctx, w)
	}
	wanted, err := up.plan(ctx)
	if err != nil || len(up.m.chunks) == 0 {
		return err
	}
	if err := w.write(up.m.marks(wanted)); err != nil {
		return err
	}
	return up.readChunks(w, wanted)
}

func (up *upload) readManifest(ctx context.Context, w wire) error {
	layout, err := w.readBlock("layout", maxLayout)
	if err != nil {
		return err
	}
	list, err := up.readList(ctx, w)
	if err != nil {
		return err
	}
	up.leftOut, err = w.readLeftOut()
	if err != nil {
		return err
	}
	up.m, err = newManifest(up.Origin, layout, list)
	if err != nil {
		return errdefs.Wrap(errdefs.Protocol, err, "the worker's checkpoint")
	}
	return checkSize(up.m, up.Limit)
}

// checkSize refuses a checkpoint above the session's limit, or whose small chunks take far more than that on disk.
func checkSize(m *manifest, limit int64) error {
	size := m.size
	if stored := m.storedSize(); size <= limit && stored-limit > limit/paddingShare+minPadding {
		size = stored
	}
	if size <= limit {
		return nil
	}
	e := errdefs.New(errdefs.PayloadTooLarge, "the session's memory has %s, and may have %s", sizeText(size), sizeText(limit))
	e.Hint = "keep less in ctx.session.memory, or in an interpreter's variables and files, or raise the pool's max_session_memory"
	return e
}

func (up *upload) readList(ctx context.Context, w wire) ([]byte, error) {
	size, err := w.readSize("list of chunks", maxList)
	if err != nil {
		return nil, err
	}
	release, err := up.s.largeBlocks.takeIfLarge(ctx, size)
	if err != nil {
		return nil, err
	}
	up.held = append(up.held, release)
	list := make([]byte, size)
	return list, w.read(list)
}

// plan makes room for the checkpoint, and returns the chunks that the worker must send.
func (up *upload) plan(ctx context.Context) ([]ref, error) {
	base := up.readBase()
	if up.isUnchanged(base) {
		return nil, nil
	}
	lacking, err := up.s.admit(ctx, up.m)
	if err != nil {
		return nil, err
	}
	up.held = append(up.held, func() { up.s.unpin(up.m.hash) })
	up.writer = up.s.newWriter(up.m)
	up.writer.stageManifest()
	return toSend(up.m, base, lacking), nil
}

// isUnchanged takes base as the manifest if it has the same content, and reports whether this node has all of it.
func (up *upload) isUnchanged(base *manifest) bool {
	if base == nil || !up.m.hasContentOf(base) {
		return false
	}
	up.m = base
	return len(up.s.lacking(base)) == 0
}

// readBase returns the session's last manifest; nil: this node can't read it.
func (up *upload) readBase() *manifest {
	if up.Base.IsZero() {
		return nil
	}
	base, _ := up.s.disk.readManifest(up.Base) // without it the worker sends every chunk
	return base
}

// toSend returns the chunks of m but for those that base names and this node has. A worker that knows
// only the hash of another session's chunk must neither get that chunk nor learn that it exists.
func toSend(m, base *manifest, lacking []ref) []ref {
	if base == nil {
		return m.distinct
	}
	known := make(map[ref]bool, len(base.distinct))
	for _, r := range base.distinct {
		known[r] = true
	}
	for _, r := range lacking {
		delete(known, r)
	}
	var wanted []ref
	for _, r := range m.distinct {
		if !known[r] {
			wanted = append(wanted, r)
		}
	}
	return wanted
}

func (up *upload) readChunks(w wire, wanted []ref) error {
	for _, r := range wanted {
		b := newBuffer(int(r.size))
		if err := w.read(b.data); err != nil {
			b.free()
			return err
		}
		if err := up.writer.putChunk(r, b); err != nil {
			return err
		}
	}
	return nil
}

// commit returns when the checkpoint is durable.
func (up *upload) commit() (checkpoint.Stored, error) {
	stored := checkpoint.Stored{Manifest: up.m.hash, Size: up.m.size, LeftOut: up.leftOut}
	if up.writer == nil {
		return stored, nil
	}
	if err := up.writer.commit(); err != nil {
		return checkpoint.Stored{}, err
	}
	stored.Written = up.writer.written.Load()
	return stored, nil
}

// release gives back what the upload holds, and removes the files of one that has failed.
func (up *upload) release() {
	if up.writer != nil {
		up.writer.abort()
	}
	for _, release := range up.held {
		release()
	}
}
