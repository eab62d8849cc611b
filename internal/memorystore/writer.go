package memorystore

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// writer writes the files of one pinned manifest, several at a time. It's safe for concurrent use until
// commit, flush or abort.
//
// A small checkpoint waits for two fsyncs in a row: those of its files, which run together, and then
// those of the two folders.
type writer struct {
	s *Store
	m *manifest // nil: the caller writes its manifests itself

	own     slots // the helpers that this writer has
	running sync.WaitGroup
	written atomic.Int64          // bytes of the chunks that were new
	failure atomic.Pointer[error] // the first
	staged  string                // the manifest's temporary file; read it after running.Wait
}

func (s *Store) newWriter(m *manifest) *writer {
	helpers := helpersPerTransfer
	if m != nil && m.size > helpersPerTransfer*maxChunkSize { // More helpers than cores would keep calls waiting for a core.
		helpers = min(helpers, runtime.GOMAXPROCS(0))
	}
	return &writer{s: s, m: m, own: make(slots, helpers)}
}

// stageManifest begins to write the manifest, which commit then names.
func (w *writer) stageManifest() {
	w.do(func() (err error) {
		w.staged, err = w.s.disk.stage(w.m.encoded)
		return err
	})
}

// putChunk begins to check and write a chunk, and frees b. It returns the first error of the writer so far.
func (w *writer) putChunk(r ref, b buffer) error {
	w.do(func() error {
		defer b.free()
		if !r.matches(b.data) {
			return errWrongHash(r)
		}
		return w.writeChunk(r.hash, b.data)
	})
	return w.err()
}

func errWrongHash(r ref) error {
	return errdefs.New(errdefs.Protocol, "the bytes that were sent for chunk %s have another hash", r.hash)
}

func (w *writer) writeChunk(h hash, data []byte) error {
	if !w.s.index.isDamaged(h) && w.s.disk.isIntact(h, data) {
		return nil
	}
	if err := w.s.checkDisk(int64(len(data))); err != nil {
		return err
	}
	if err := w.s.disk.write(w.s.disk.chunkPath(h), data); err != nil {
		return err
	}
	w.s.index.markIntact(h)
	w.written.Add(int64(len(data)))
	return nil
}

// commit gives the staged manifest its name once all chunks have theirs, and makes all that durable.
func (w *writer) commit() error {
	if err := w.publishManifest(); err != nil {
		return err
	}
	return w.flush()
}

func (w *writer) publishManifest() error {
	w.running.Wait()
	if err := w.err(); err != nil {
		return err
	}
	staged := w.staged
	w.staged = ""
	if err := files.Publish(staged, w.s.disk.manifestPath(w.m.hash)); err != nil {
		return w.s.writeError(err)
	}
	w.s.index.markStored(w.m.hash)
	w.s.noteChange()
	return nil
}

// flush waits for the chunks, and makes the names in both folders durable. That covers the names of
// files that another writer, or a killed process, has written and not yet made durable.
func (w *writer) flush() error {
	w.running.Wait()
	w.do(func() error { return w.s.disk.syncFolder(chunksFolder) })
	w.note(w.s.disk.syncFolder(manifestsFolder))
	w.running.Wait()
	return w.err()
}

// abort waits for the helpers, and removes a manifest that is still staged. It does nothing after commit.
func (w *writer) abort() {
	w.running.Wait()
	if w.staged != "" {
		_ = os.Remove(w.staged) // the next start removes it otherwise
	}
}

// do runs work on a helper, or in this goroutine if there is none.
func (w *writer) do(work func() error) {
	if !w.takeHelper() {
		w.note(work())
		return
	}
	w.running.Go(func() {
		defer w.own.release()
		defer w.s.helpers.release()
		w.note(work())
	})
}

func (w *writer) takeHelper() bool {
	if !w.own.tryTake() {
		return false
	}
	if !w.s.helpers.tryTake() {
		w.own.release()
		return false
	}
	return true
}

func (w *writer) note(err error) {
	if err != nil {
		err = w.s.writeError(err)
		w.failure.CompareAndSwap(nil, &err)
	}
}

func (w *writer) err() error {
	if first := w.failure.Load(); first != nil {
		return *first
	}
	return nil
}
