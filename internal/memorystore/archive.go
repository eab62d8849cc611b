package memorystore

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	gohash "hash"
	"io"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// An archive is a series of frames: all manifests, then each of their chunks once, and then the end. A
// frame has a tag, a hash and a block. The hash is that of the block, and in the last frame that of the
// heads of all earlier frames. The header of the backup has the number of this format.
const (
	frameManifest = 'M'
	frameChunk    = 'C'
	frameEnd      = 'E'
	// frameRebuilt stands for a manifest in an [Archive], and is in no file. Its block is the hash by which the
	// backup's registry names the checkpoint, and then a manifest with that checkpoint's content.
	frameRebuilt = 'R'

	frameHeadSize = 1 + sha256.Size + 4
)

// frame is a manifest or a chunk of an archive, or its end.
type frame struct {
	buffer

	tag  byte
	hash hash
}

// archiveWriter writes frames. It writes nothing after an error.
type archiveWriter struct {
	to    io.Writer
	heads gohash.Hash
	err   error
}

func newArchiveWriter(to io.Writer) *archiveWriter {
	return &archiveWriter{to: to, heads: sha256.New()}
}

func (w *archiveWriter) write(tag byte, h hash, data []byte) error {
	head := append([]byte{tag}, h[:]...)
	head = binary.BigEndian.AppendUint32(head, uint32(len(data))) //nolint:gosec // it's at most maxManifest
	w.heads.Write(head)
	for _, part := range [][]byte{head, data} {
		if w.err == nil {
			_, w.err = w.to.Write(part)
		}
	}
	return w.err
}

func (w *archiveWriter) end() error { return w.write(frameEnd, hash(w.heads.Sum(nil)), nil) }

// Archive turns what a checkpoint.Sink has taken into the input of [Store.Import].
type Archive struct{ w *archiveWriter }

// NewArchive writes nothing yet.
func NewArchive(to io.Writer) Archive { return Archive{newArchiveWriter(to)} }

// AddCheckpoint writes a checkpoint. All checkpoints come before the first chunk.
func (a Archive) AddCheckpoint(c checkpoint.Content) error {
	var list []byte
	for _, chunk := range c.Chunks {
		list = append(list, chunk.Hash[:]...)
		list = binary.BigEndian.AppendUint32(list, uint32(chunk.Size)) //nolint:gosec // Import takes no chunk of another size
	}
	m, err := newManifest(checkpoint.Origin{Session: c.Session}, c.Layout, list)
	if err != nil {
		return badArchive("checkpoint %s: %v", c.ID, err)
	}
	block := append(c.ID[:], m.encoded...)
	return a.w.write(frameRebuilt, sha256.Sum256(block), block)
}

// AddChunk writes a chunk.
func (a Archive) AddChunk(h checkpoint.Hash, data []byte) error {
	return a.w.write(frameChunk, h, data)
}

// End marks the archive as whole.
func (a Archive) End() error { return a.w.end() }

// archiveReader reads frames, and checks them.
type archiveReader struct {
	from      io.Reader
	heads     gohash.Hash
	hasChunks bool
}

func newArchiveReader(from io.Reader) *archiveReader {
	return &archiveReader{from: from, heads: sha256.New()}
}

// next returns a frame whose buffer the caller frees. A frameEnd proves that the archive is whole.
func (r *archiveReader) next() (frame, error) {
	var head [frameHeadSize]byte
	if err := r.read(head[:]); err != nil {
		return frame{}, err
	}
	f := frame{tag: head[0], hash: hash(head[1 : 1+sha256.Size])}
	size := int64(binary.BigEndian.Uint32(head[1+sha256.Size:]))
	switch {
	case f.tag == frameEnd && size == 0:
		return f, r.checkEnd(f.hash)
	case f.tag == frameManifest && size <= int64(maxManifest) && !r.hasChunks:
		f.data = make([]byte, size)
	case f.tag == frameRebuilt && size >= sha256.Size && size <= int64(sha256.Size+maxManifest) && !r.hasChunks:
		f.data = make([]byte, size)
	case f.tag == frameChunk && size <= maxChunkSize:
		f.buffer = newBuffer(int(size))
		r.hasChunks = true
	default:
		return frame{}, badArchive("its checkpoints aren't what was written")
	}
	r.heads.Write(head[:])
	err := r.read(f.data)
	if err == nil && sha256.Sum256(f.data) != f.hash {
		err = badArchive("a part of a checkpoint doesn't have its hash %s", f.hash)
	}
	if err != nil {
		f.free()
		return frame{}, err
	}
	return f, nil
}

func (r *archiveReader) read(data []byte) error {
	_, err := io.ReadFull(r.from, data)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return badArchive("it ends within its checkpoints")
	}
	return errdefs.Wrap(errdefs.Internal, err, "the backup can't be read")
}

func (r *archiveReader) checkEnd(sum hash) error {
	if hash(r.heads.Sum(nil)) != sum {
		return badArchive("its checkpoints aren't those that were written")
	}
	switch _, err := io.ReadFull(r.from, make([]byte, 1)); {
	case err == nil:
		return badArchive("something follows its end")
	case !errors.Is(err, io.EOF):
		return errdefs.Wrap(errdefs.Internal, err, "the backup can't be read")
	}
	return nil
}

func badArchive(format string, args ...any) error {
	e := errdefs.New(errdefs.InvalidArguments, "the backup is damaged: "+format, args...)
	e.Hint = "nothing was changed: take another copy of it"
	return e
}
