package memorystore

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"
	"syscall"
)

// reader reads one checkpoint, and checks it. What this node lacks or finds damaged, the reader fetches
// from other nodes, and stores if there is room. It's safe for concurrent use until close.
type reader struct {
	s      *Store
	m      *manifest
	nodes  []string // that are said to have the checkpoint
	writer *writer  // nil: the store has no room for the checkpoint, and m isn't pinned

	source     atomic.Pointer[string] // the node that has answered last
	hasFetched atomic.Bool
}

func (s *Store) openReader(ctx context.Context, h hash, nodes []string) (*reader, error) {
	r := &reader{s: s, nodes: nodes}
	if err := s.openToWrite(); err != nil {
		if r.fetchManifest(ctx, h, err) != nil {
			return nil, err
		}
		return r, nil
	}
	m, localErr := s.pinStored(h)
	if localErr == nil {
		r.m, r.writer = m, s.newWriter(m)
		return r, nil
	}
	if err := r.fetchManifest(ctx, h, localErr); err != nil {
		return nil, err
	}
	if err := r.storeManifest(ctx); err != nil {
		s.log.Warn("a checkpoint of another node is read without being stored", "manifest", h, "error", err)
	}
	return r, nil
}

// storeManifest writes a fetched manifest before its chunks. The chunks that a read has fetched then
// stay if the read is cut short, and the session's next checkpoint can build on them at once.
func (r *reader) storeManifest(ctx context.Context) error {
	if _, err := r.s.admit(ctx, r.m); err != nil {
		return err
	}
	r.s.index.setDoubted(r.m.hash, true)
	w := r.s.newWriter(r.m)
	w.stageManifest()
	if err := w.publishManifest(); err != nil {
		r.s.unpin(r.m.hash)
		return err
	}
	r.writer = w
	return nil
}

// close returns when what was fetched is durable, or couldn't be stored.
func (r *reader) close() {
	if r.writer == nil {
		return
	}
	defer r.s.unpin(r.m.hash)
	if !r.hasFetched.Load() {
		return
	}
	if err := r.writer.flush(); err != nil {
		r.s.log.Warn("chunks of another node were read without being stored", "manifest", r.m.hash, "error", err)
	}
}

// readResult is a chunk that was read, or the reason why it wasn't.
type readResult struct {
	buffer

	err error
}

// each passes chunks to use, in order. Helpers read and check the next chunks meanwhile.
func (r *reader) each(ctx context.Context, chunks []ref, use func(data []byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	ahead := &readAhead{r: r, rest: chunks}
	defer ahead.drain()
	defer cancel()
	for range chunks {
		next := ahead.next(ctx)
		err := next.err
		if err == nil {
			err = use(next.data)
		}
		next.free()
		if err != nil {
			return err
		}
	}
	return nil
}

// readAhead is the queue of the chunks that helpers read. Each item holds a helper's slot until it's
// taken, since it holds a buffer as long.
type readAhead struct {
	r       *reader
	queue   []chan readResult
	rest    []ref // the chunks after those of queue
	reading sync.WaitGroup
}

func (a *readAhead) next(ctx context.Context) readResult {
	if len(a.queue) > 0 {
		a.fill(ctx)
		return a.pop()
	}
	own := a.rest[0]
	a.rest = a.rest[1:]
	a.fill(ctx)
	return a.r.chunk(ctx, own)
}

func (a *readAhead) fill(ctx context.Context) {
	for len(a.rest) > 0 && len(a.queue) < helpersPerTransfer && a.r.s.helpers.tryTake() {
		chunk, result := a.rest[0], make(chan readResult, 1)
		a.rest, a.queue = a.rest[1:], append(a.queue, result)
		a.reading.Go(func() { result <- a.r.chunk(ctx, chunk) })
	}
}

func (a *readAhead) pop() readResult {
	defer a.r.s.helpers.release()
	first := a.queue[0]
	a.queue = a.queue[1:]
	return <-first
}

func (a *readAhead) drain() {
	for len(a.queue) > 0 {
		a.pop().free()
	}
	a.reading.Wait()
}

func (r *reader) chunk(ctx context.Context, chunk ref) readResult {
	b, localErr := r.s.readChunk(chunk)
	if localErr == nil {
		return readResult{buffer: b}
	}
	data, err := r.fetchChunk(ctx, chunk, localErr)
	if err != nil {
		return readResult{err: err}
	}
	fetched := buffer{data: data} // It isn't pooled, so the writer and the caller can share it.
	if r.writer != nil && r.writer.err() == nil {
		_ = r.writer.putChunk(chunk, fetched) // close reports it
	}
	return readResult{buffer: fetched}
}

// readChunk reads a chunk from this node's disk, and checks it.
func (s *Store) readChunk(chunk ref) (buffer, error) {
	b := newBuffer(int(chunk.size))
	err := s.disk.readChunk(chunk.hash, b.data)
	if err == nil && !chunk.matches(b.data) {
		err = errDamaged
	}
	if err == nil {
		s.index.markIntact(chunk.hash)
		return b, nil
	}
	b.free()
	if s.index.isDamaged(chunk.hash) {
		return buffer{}, err // It was told before.
	}
	if !errors.Is(err, fs.ErrNotExist) {
		s.log.Error("a chunk of a checkpoint can't be read", "file", s.disk.chunkPath(chunk.hash), "error", err)
	}
	if errors.Is(err, errDamaged) || errors.Is(err, syscall.EIO) { // Other errors, such as EMFILE, say nothing of the file.
		s.index.markDamaged(chunk.hash)
		s.damagedChunks.Add(1)
	}
	return buffer{}, err
}
