package lane

import (
	"errors"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"
)

// The layout of a spool's memory. What the worker writes for each call has a cache line of its own.
const (
	spoolWindow  = 0   // the stream's offset of the first byte, shifted by lengthBits, plus the length
	spoolClaimed = 8   // the last revocable call that the worker has claimed
	spoolWatched = 64  // not zero: the host will look at the spool again
	spoolRevoked = 72  // the host has revoked the calls up to this one, unless they were claimed
	spoolData    = 128 // the bytes
	spoolBytes   = 32 << 10
	lengthBits   = 16
)

// spoolTick is how long a frame stays in the spool when its worker doesn't come back to send it.
const spoolTick = time.Millisecond

// spool reads a worker's socket, and the worker's send buffer, which both share.
//
// A busy worker gathers frames in that buffer and sends them by one write. If a tool keeps the worker
// from doing so, or the worker dies, the host takes the bytes from the buffer, and skips them when the
// socket brings them later. One goroutine reads.
type spool struct {
	socket      io.Reader
	setDeadline func(time.Time) error // of the socket's reads
	memory      []byte

	// Both count the worker's bytes since its hello.
	received uint64 // from the socket
	given    uint64 // to the caller of Read; at least received

	ticking bool  // the socket has a deadline
	end     error // of the socket
}

// Read implements io.Reader.
func (s *spool) Read(into []byte) (int, error) {
	for s.end == nil {
		if !s.ticking && s.cell(spoolWatched).Load() != 0 {
			s.setTicking(true)
		}
		n, err := s.readSocket(into)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			n = s.tick(into)
		} else {
			s.end = err
		}
		if n > 0 {
			return n, nil
		}
	}
	if n := s.readAhead(into); n > 0 {
		return n, nil
	}
	return 0, s.end
}

// readSocket leaves out the bytes that readAhead has given already.
func (s *spool) readSocket(into []byte) (int, error) {
	n, err := s.socket.Read(into)
	known := min(s.given-s.received, uint64(n)) //nolint:gosec // not negative
	s.received += uint64(n)                     //nolint:gosec // likewise
	s.given = max(s.given, s.received)
	return copy(into, into[known:n]), err
}

// tick reads ahead, and ends the watch unless the worker has renewed it. One more tick follows the end:
// the worker has no fence between adding a frame and reading the cell, so this tick may miss that frame.
func (s *spool) tick(into []byte) int {
	wasWatched := s.cell(spoolWatched).Swap(0) != 0
	n := s.readAhead(into)
	_, _, unread := s.window()
	s.setTicking(wasWatched || unread)
	return n
}

func (s *spool) setTicking(on bool) {
	var deadline time.Time
	if on {
		deadline = time.Now().Add(spoolTick)
	}
	s.ticking = on
	_ = s.setDeadline(deadline) // the socket is closed, which the next read says
}

// readAhead takes the stream's next bytes from the buffer, if they are there.
func (s *spool) readAhead(into []byte) int {
	start, length, _ := s.window()
	from := distance(start, s.given)
	if from < 0 || from >= length {
		return 0
	}
	n := copy(into, s.memory[spoolData+from:spoolData+length])
	if again, _, _ := s.window(); again != start {
		return 0 // the worker has sent those bytes, and may have overwritten them
	}
	s.given += uint64(n) //nolint:gosec // not negative
	return n
}

// window says which part of the stream the buffer holds, and whether it ends behind what was given.
func (s *spool) window() (start uint64, length int64, unread bool) {
	word := s.cell(spoolWindow).Load()
	start = word >> lengthBits
	length = int64(min(word%(1<<lengthBits), spoolBytes-spoolData))
	return start, length, distance(start, s.given) < length
}

// distance is to minus from, for offsets that wrap around as the one in the window does.
func distance(from, to uint64) int64 {
	return int64((to-from)<<lengthBits) >> lengthBits //nolint:gosec // the sign is wanted
}

// revoke takes the rising numbers of the open calls. It lets the worker claim none of them any more, and
// returns those that it hasn't claimed. One goroutine at a time calls it, beside the one that reads.
func (s *spool) revoke(open []uint64) []uint64 {
	if len(open) == 0 {
		return nil
	}
	revoked := s.cell(spoolRevoked)
	revoked.Store(max(revoked.Load(), open[len(open)-1]))
	claimed := s.cell(spoolClaimed).Load()
	return slices.DeleteFunc(open, func(id uint64) bool { return id <= claimed })
}

func (s *spool) cell(offset int) *atomic.Uint64 {
	return (*atomic.Uint64)(unsafe.Pointer(&s.memory[offset])) //nolint:gosec // aligned, and shared with the worker
}
