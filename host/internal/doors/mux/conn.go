package mux

import (
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/internal/rawio"
)

// How many bytes may wait to be written.
const (
	roomForPieces   = 256 << 10 // beyond this the pieces of large messages wait
	roomForMessages = 1 << 20   // beyond this all messages wait
	maxUnwritten    = 16 << 20  // the other side asks for frames, and reads none
)

// tidyAfter is how long memory and goroutines are unused, at least, before they're freed.
const tidyAfter = 2 * time.Second

// carrier moves the bytes of frames.
type carrier interface {
	io.ReadWriter
	// CloseWrite makes the other side read io.EOF.
	CloseWrite() error
}

// conn is one side of a mux.
type conn struct {
	carrier carrier
	socket  *rawio.Writer // writes without blocking; nil: the carrier can't
	arenas  *arenas       // nil: all messages take the carrier
	server  *server       // nil on the side that opens streams

	wake chan struct{} // capacity 1: write has something to do
	used chan struct{} // capacity 1: tidy has something to do
	done chan struct{} // closed by fail
	// handed is the highest stream whose opening the carrier has got. A higher one has never run.
	handed atomic.Uint64

	mu      sync.Mutex // guards the fields below, and those of the streams
	streams map[uint64]*stream
	last    uint64 // the newest stream
	retired bool   // no stream is opened any more, and the mux ends after its last one
	closing bool   // it ends after the frames that wait, whatever streams it has
	err     error  // why the mux has ended
	out     []byte // frames that wait to be written
	spare   []byte
	writing bool          // a goroutine has taken frames from out
	room    chan struct{} // closed when out is taken; nil: no sender waits

	hasCancelled bool
}

func newConn(c carrier) *conn {
	return &conn{carrier: c, wake: make(chan struct{}, 1), used: make(chan struct{}, 1), done: make(chan struct{}), streams: map[uint64]*stream{}}
}

// fail ends the mux and its streams. Only the first error counts.
func (c *conn) fail(err error) {
	// Details would make a caller take the error for the answer to its own call.
	code := codes.Unavailable
	if c.server == nil && status.Code(err) == codes.Canceled {
		code = codes.Canceled
	}
	err = status.Error(code, "the connection broke: "+status.Convert(err).Message())
	if c.server != nil {
		c.server.loss.MarkBroken() // before a handler can notice the end, and take it for a cancel
	}
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return
	}
	c.err = err
	streams := c.streams
	c.streams = nil
	for _, s := range streams {
		s.end(err)
	}
	c.mu.Unlock()
	close(c.done)
	for _, s := range streams {
		s.wakeAll()
	}
}

// retire lets the mux end after its last stream.
func (c *conn) retire() {
	c.mu.Lock()
	c.retired = true
	c.mu.Unlock()
	signal(c.wake)
}

// remove forgets a stream, and reports whether the mux is to end now. The mutex is held.
func (c *conn) remove(s *stream) (last bool) {
	delete(c.streams, s.id)
	return c.retired && len(c.streams) == 0
}

// flush has the waiting frames written. A stream that is alone on a socket writes them itself, which
// saves a switch of goroutines. Otherwise the writer's goroutine gathers those of several streams.
func (c *conn) flush() {
	signal(c.used)
	c.mu.Lock()
	var frames []byte
	if c.socket != nil && len(c.streams) <= 1 {
		frames = c.take()
	}
	c.mu.Unlock()
	if frames == nil {
		signal(c.wake)
		return
	}
	rest, _ := c.socket.WriteNow(frames) // the writer's goroutine gets the rest, and the error again
	if c.giveBack(frames, rest) {
		signal(c.wake)
	}
}

// take makes the caller the writer of the waiting frames; nil: there are none, or another writer. The
// mutex is held.
func (c *conn) take() []byte {
	if c.writing || len(c.out) == 0 || c.err != nil {
		return nil
	}
	frames := c.out
	c.out, c.spare, c.writing = c.spare[:0], nil, true
	c.handed.Store(c.last)
	return frames
}

// giveBack ends the caller's turn as the writer, and reports whether write has something to do. rest
// is the end of frames that wasn't written.
func (c *conn) giveBack(frames, rest []byte) (more bool) {
	c.mu.Lock()
	if len(rest) > 0 {
		c.out = slices.Concat(rest, c.out)
	}
	room := c.room
	c.spare, c.writing, c.room = frames, false, nil
	more = len(c.out) > 0 || c.retired
	c.mu.Unlock()
	if room != nil {
		close(room)
	}
	return more
}

// write is the writer's goroutine. After an error of the carrier the reader ends the mux, once it has
// read what the other side had sent.
func (c *conn) write() {
	defer func() { _ = c.carrier.CloseWrite() }() // the reader meets any error too
	for {
		c.mu.Lock()
		frames := c.take()
		isOver := (c.closing || c.retired && len(c.streams) == 0) && !c.writing
		c.mu.Unlock()
		if isOver {
			return
		}
		if frames != nil {
			if err := c.writeAll(frames); err != nil {
				return
			}
			c.giveBack(frames, nil)
			continue
		}
		select {
		case <-c.wake:
			runtime.Gosched() // other goroutines that are about to send join the write
		case <-c.done:
			return
		}
	}
}

// writeAll blocks only for what the socket doesn't take at once. A system call that may block is dearer.
func (c *conn) writeAll(frames []byte) (err error) {
	if c.socket != nil {
		frames, err = c.socket.WriteNow(frames)
	}
	if len(frames) > 0 && err == nil {
		_, err = c.carrier.Write(frames)
	}
	return err
}

// tidy frees what a mux has needed for a burst of calls, until the mux ends.
func (c *conn) tidy() {
	for {
		select {
		case <-c.used:
		case <-c.done:
			return
		}
		if !c.pause(tidyAfter) {
			return
		}
		signal(c.wake) // for releases that no other frame has taken along
		c.server.dismissIdle()
		if !c.arenas.trim() {
			signal(c.used)
		}
		c.mu.Lock()
		if len(c.used) == 0 && len(c.out) == 0 {
			c.out, c.spare = nil, nil
		}
		c.mu.Unlock()
	}
}

// pause waits for d. It reports false if the mux ends first.
func (c *conn) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.done:
		return false
	}
}

// signal is a signal on a channel of capacity 1, or on none.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
