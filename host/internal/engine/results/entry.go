package results

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// window is how many bytes of chunks an entry holds. A longer stream can't be read again.
	window    = 1 << 20
	chunkCost = 64 // what a chunk counts in addition to its bytes
	// readerWait is how long a named stream with a full window waits for a reader. Then it goes on without.
	readerWait = 30 * time.Second
)

// Entry holds the chunks, the progress and the end of one call.
type Entry struct {
	Call

	table *Table

	mu        sync.Mutex    // guards the fields below, and those of the readers
	changed   chan struct{} // nil: nothing waits
	readers   []*Reader
	claimed   bool   // it has had a reader
	unread    bool   // it has waited for a reader in vain; only its writer uses this
	first     uint64 // the number of chunks[0]
	chunks    [][]byte
	size      int64
	borrowed  int64 // of the table's jobRoom
	progress  *driver.Progress
	ended     bool
	over      chan struct{} // of Ended; nil: nothing waits for the end
	result    []byte
	err       error
	charged   bool // size is taken from the table's room
	forgotten bool
	expiry    *time.Timer
}

// Put adds a chunk or a progress report. It blocks while the window is full of unread chunks.
func (e *Entry) Put(ctx context.Context, m driver.Message) error {
	for {
		changed := e.tryPut(m)
		if changed == nil {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(readerWait):
			e.unread = e.Named
		case <-ctx.Done():
			err := errdefs.Ended(ctx, "while its chunks weren't read")
			err.MayHaveRun = true
			return err
		}
	}
}

func (e *Entry) tryPut(m driver.Message) (changed <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if m.Progress != nil {
		e.progress = m.Progress
		e.wake()
		return nil
	}
	for !e.hasRoom() {
		e.unread = e.unread && len(e.readers) == 0
		awaitsReader := len(e.readers) == 0 && !e.unread
		if !e.IsJob && (awaitsReader || slices.ContainsFunc(e.readers, func(r *Reader) bool { return r.next <= e.first })) {
			return e.await()
		}
		e.size -= cost(e.chunks[0])
		e.chunks[0] = nil // lets the collector free it
		e.chunks = e.chunks[1:]
		e.first++
		e.giveBack(max(e.size-window, 0))
	}
	e.chunks = append(e.chunks, m.Payload)
	e.size += cost(m.Payload)
	e.wake()
	return nil
}

// hasRoom reports whether a chunk may be added without dropping one. A job that has dropped a chunk can't
// be read whole any more, so it has only its window from then on.
func (e *Entry) hasRoom() bool {
	if e.size < window || !e.IsJob || e.first > 0 {
		return e.size < window
	}
	missing := e.size + 1 - window - e.borrowed
	if e.table.jobRoom.Add(-missing) < 0 {
		e.table.jobRoom.Add(missing)
		return false
	}
	e.borrowed += missing
	return true
}

// giveBack returns what the entry has borrowed beyond so many bytes.
func (e *Entry) giveBack(kept int64) {
	if e.borrowed > kept {
		e.table.jobRoom.Add(e.borrowed - kept)
		e.borrowed = kept
	}
}

func cost(chunk []byte) int64 { return int64(chunkCost + len(chunk)) }

// End sets the call's result or error. Its writer calls it once.
func (e *Entry) End(result []byte, err error) {
	size := int64(len(result) + proto.Size(errdefs.ToProto(err)))
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended, e.result, e.err = true, result, err
	e.size += size
	e.giveBack(0)
	e.closeOver()
	if e.expiry == nil && !e.forgotten {
		e.expiry = time.AfterFunc(e.TTL, e.Forget)
	}
	e.settle()
	e.wake()
}

// Ended returns a channel that is closed at the call's end.
func (e *Entry) Ended() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.over == nil {
		e.over = make(chan struct{})
	}
	over := e.over
	if e.ended {
		e.closeOver()
	}
	return over
}

func (e *Entry) closeOver() {
	if e.over != nil {
		close(e.over)
		e.over = nil
	}
}

// Outcome reports whether the call has ended, and returns its error.
func (e *Entry) Outcome() (ended bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ended, e.err
}

// Progress returns the newest report, or nil.
func (e *Entry) Progress() *driver.Progress {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.progress
}

// settle charges the table for an ended call that has been read, or drops what the call gave.
func (e *Entry) settle() {
	if !e.ended || !e.claimed || len(e.readers) > 0 || e.charged || e.forgotten {
		return
	}
	e.charged = true
	left := e.table.room.Add(-e.size)
	if left < 0 {
		e.table.room.Add(e.size)
		e.chunks, e.result, e.size = nil, nil, 0
		e.err = notKept("its result didn't fit into result_memory")
	}
}

func notKept(why string) error {
	err := errdefs.New(errdefs.OutcomeUnknown, "the call has run, and %s", why)
	err.MayHaveRun = true
	return err
}

// Forget frees the id. Readers go on.
func (e *Entry) Forget() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.table.entries.CompareAndDelete(e.ID, e) {
		return
	}
	e.forgotten = true
	if e.expiry != nil {
		e.expiry.Stop()
	}
	if e.Named {
		e.table.named.Add(-1)
	}
	if e.charged {
		e.table.room.Add(e.size)
	}
}

// Chunks returns the chunks that the entry holds, and the number of the first. Only its writer calls it.
func (e *Entry) Chunks() (first uint64, chunks [][]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.first, e.chunks
}

// Claimed reports whether the entry has had a reader.
func (e *Entry) Claimed() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.claimed
}

func (e *Entry) await() <-chan struct{} {
	if e.changed == nil {
		e.changed = make(chan struct{})
	}
	return e.changed
}

func (e *Entry) wake() {
	if e.changed != nil {
		close(e.changed)
		e.changed = nil
	}
}
