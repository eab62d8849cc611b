package plugin

import (
	"bytes"
	"sync"
	"time"
)

const (
	// maxOutput bounds the output of a process that waits for the log. As much again may have been taken
	// from the queue, and be on its way into the log.
	maxOutput = 512 << 10
	// outputWindow is how many bytes the shim may have sent that aren't logged yet. It's less than
	// maxOutput, since short pieces take more room than they have bytes.
	outputWindow = 128 << 10
	// outputPieceSize is the size up to which put appends further writes to a piece.
	outputPieceSize = 4 << 10
	// outputPieceCost is the overhead that is counted for each piece, in addition to its data.
	outputPieceCost = 64
	// outputPatience is how long a process that prints faster than its output is logged has to wait for
	// a log that takes nothing at all.
	outputPatience = 2 * time.Second
	// progressInterval is the least time between two reports that the log has taken a line.
	progressInterval = outputPatience / 20
)

// outputPiece is a piece of what a process printed.
type outputPiece struct {
	stream  byte
	data    []byte
	missing int // bytes that were dropped in its place; there is no data then
	open    int // bytes that the shim counts as on their way
}

// outputQueue holds what a process has printed until it's logged. put never blocks, because one
// goroutine delivers the output of all processes. The shim makes a process wait if it prints faster
// than its output is logged. Output that still doesn't fit is dropped.
type outputQueue struct {
	changed *sync.Cond // has the mutex that guards the fields below
	pieces  []outputPiece
	size    int // the room of all pieces
	limit   int // of size
	dropped int // bytes that were dropped after the last piece
	closed  bool
	taken   chan struct{} // closed when the log has taken something; nil if nobody waits for that
	noted   time.Time     // the last report of noteLine

	logged  func(bytes int) // tells the shim what has been logged; nil before confirmTo, and without a shim
	pending int             // bytes that the shim hasn't been told of
}

func newOutputQueue() *outputQueue {
	return &outputQueue{changed: sync.NewCond(&sync.Mutex{}), limit: maxOutput}
}

// put queues a copy of data. Once something was dropped, all that follows is dropped until the
// next take, so that there's one gap and its place is known.
func (q *outputQueue) put(stream byte, data []byte) {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	q.add(stream, data)
}

// add is put for a caller that holds the mutex.
func (q *outputQueue) add(stream byte, data []byte) {
	if q.closed || len(data) == 0 {
		return
	}
	defer q.changed.Signal()
	if q.dropped > 0 || !q.fits(data) {
		q.dropped += len(data)
		return
	}
	last := q.lastPiece()
	if last != nil && last.stream == stream && len(last.data)+len(data) <= outputPieceSize {
		q.size -= cap(last.data)
		last.data = append(last.data, data...)
		last.open += len(data)
		q.size += cap(last.data)
		return
	}
	q.size += len(data) + outputPieceCost
	q.pieces = append(q.pieces, outputPiece{stream: stream, data: bytes.Clone(data), open: len(data)})
}

// fits reports whether there is room for data. The mutex is held.
func (q *outputQueue) fits(data []byte) bool { return q.size+len(data)+outputPieceCost <= q.limit }

// lastPiece returns the newest piece, or nil if the queue is empty. The mutex is held.
func (q *outputQueue) lastPiece() *outputPiece {
	if len(q.pieces) == 0 {
		return nil
	}
	return &q.pieces[len(q.pieces)-1]
}

// putOrWait is put for a goroutine that serves a single process: it waits for room, but not for a
// log that has taken nothing for outputPatience.
func (q *outputQueue) putOrWait(stream byte, data []byte) {
	for {
		taken := q.tryPut(stream, data)
		if taken == nil {
			return
		}
		select {
		case <-taken:
		case <-time.After(outputPatience):
			q.put(stream, data)
			return
		}
	}
}

// tryPut is put if there is room, or if it's no use to wait for room, and then returns nil. Otherwise it
// returns a channel that is closed when the log has taken something. It looks for room and fills it in one
// step, since the reader of the process's other pipe wants the same room.
func (q *outputQueue) tryPut(stream byte, data []byte) <-chan struct{} {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	noUseToWait := q.closed || q.dropped > 0 || q.size == 0
	if q.fits(data) || noUseToWait {
		q.add(stream, data)
		return nil
	}
	if q.taken == nil {
		q.taken = make(chan struct{})
	}
	return q.taken
}

// widen makes room for what the pipes of a dead process hold, so that the news of its end don't wait for the log.
func (q *outputQueue) widen() {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	q.limit = 2 * maxOutput
	q.wakeWaiting()
}

// miss notes that output was dropped on its way here.
func (q *outputQueue) miss(size int) {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	if q.closed || size <= 0 {
		return
	}
	q.changed.Signal()
	if last := q.lastPiece(); last != nil && last.missing > 0 {
		last.missing += size
		return
	}
	q.size += outputPieceCost
	q.pieces = append(q.pieces, outputPiece{missing: size})
}

// take waits for output and returns all that is queued. It returns nothing once the queue is closed and
// empty.
func (q *outputQueue) take() []outputPiece {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	for len(q.pieces) == 0 && q.dropped == 0 && !q.closed {
		q.changed.Wait()
	}
	pieces := q.pieces
	if q.dropped > 0 {
		pieces = append(pieces, outputPiece{missing: q.dropped, open: q.dropped})
	}
	q.pieces = nil
	q.size, q.dropped = 0, 0
	q.wakeWaiting()
	return pieces
}

// wakeWaiting has the goroutines in putOrWait look again. The mutex is held.
func (q *outputQueue) wakeWaiting() {
	if q.taken != nil {
		close(q.taken)
		q.taken = nil
	}
}

// noteLine tells the waiting goroutines and the shim that the log has taken a line. A piece can have
// thousands of lines, so a log that works may need more than outputPatience until the next confirm.
func (q *outputQueue) noteLine() {
	q.changed.L.Lock()
	isDue := time.Since(q.noted) >= progressInterval
	if isDue {
		q.noted = time.Now()
		q.wakeWaiting()
	}
	logged := q.logged
	q.changed.L.Unlock()
	if isDue && logged != nil {
		logged(0)
	}
}

// confirm notes that size bytes are logged or dropped. It tells the shim when enough bytes have added
// up, or immediately if last is set.
func (q *outputQueue) confirm(size int, last bool) {
	q.changed.L.Lock()
	q.wakeWaiting()
	q.pending += size
	n := q.pending
	due := last || n >= outputWindow/8
	tell := q.logged != nil && n > 0 && due
	logged := q.logged
	if tell {
		q.pending = 0
	}
	q.changed.L.Unlock()
	if tell {
		logged(n)
	}
}

// confirmTo sets the function by which confirm tells the shim.
func (q *outputQueue) confirmTo(tell func(bytes int)) {
	q.changed.L.Lock()
	q.logged = tell
	q.changed.L.Unlock()
	const last = true
	q.confirm(0, last) // tells of the bytes that were logged before
}

// close ends the output. Repeated calls do nothing.
func (q *outputQueue) close() {
	q.changed.L.Lock()
	defer q.changed.L.Unlock()
	q.closed = true
	q.changed.Signal()
	q.wakeWaiting()
}
