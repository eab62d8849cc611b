package mux

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	readBuffer = 32 << 10
	// growth is by how much the memory for a large message may be ahead of the bytes that have arrived.
	growth = 20
)

// reader takes the frames of a mux.
type reader struct {
	*conn

	in *bufio.Reader
}

// read returns when the carrier ends or the other side breaks a rule.
func (c *conn) read() error {
	r := &reader{conn: c, in: bufio.NewReaderSize(c.carrier, readBuffer)}
	for {
		head, err := r.in.Peek(frameHead)
		if err != nil {
			return err
		}
		size, k, id := int64(binary.BigEndian.Uint32(head)), kind(head[4]), binary.BigEndian.Uint64(head[5:])
		if size > maxPiece && (k != kindEnd || size > maxEnd || c.server != nil) {
			return broken("a frame of %d bytes", size)
		}
		_, _ = r.in.Discard(frameHead) // they are in the buffer
		if err := r.frame(k, id, int(size)); err != nil {
			return err
		}
	}
}

// frame reads and handles the body of a frame.
func (r *reader) frame(k kind, id uint64, size int) error {
	switch k { //nolint:exhaustive // the rest have numbers
	case kindPiece:
		return r.onPiece(id, size)
	case kindMessage, kindHeader, kindEnd:
		body := make([]byte, size)
		if _, err := io.ReadFull(r.in, body); err != nil {
			return err
		}
		return r.onBytes(k, id, body)
	}
	var numbers [2]uint64
	if size > len(numbers)*number || size%number != 0 {
		return broken("a frame of kind %d with %d bytes", k, size)
	}
	body, err := r.in.Peek(size)
	if err != nil {
		return err
	}
	for i := range size / number {
		numbers[i] = binary.BigEndian.Uint64(body[i*number:])
	}
	_, _ = r.in.Discard(size) // they are in the buffer
	return r.onNumbers(k, id, numbers[0], numbers[1])
}

func (r *reader) onBytes(k kind, id uint64, body []byte) error {
	switch {
	case k == kindMessage:
		return r.onMessage(id, body)
	case r.server != nil:
		return broken("an answer to the side that runs calls")
	case k == kindHeader:
		name, value, _ := strings.Cut(string(body), "\x00")
		r.change(id, func(s *stream) { s.header = metadata.Pairs(name, value) })
		return nil
	}
	return r.onEnd(id, body)
}

func (r *reader) onNumbers(k kind, id, first, second uint64) error {
	serves := r.server != nil
	switch {
	case k == kindBegin:
		return r.onBegin(id, first)
	case k == kindLoan:
		return r.onLoan(id, first, second)
	case k == kindCredit:
		return r.onCredit(id, first)
	case k == kindRelease && r.arenas != nil:
		r.arenas.own.Free(int(first % arenaSize))
	case k == kindShare && r.arenas != nil:
		r.arenas.mapped.Store(true)
	case k == kindOpen && serves:
		return r.server.onOpen(id, first, second)
	case k == kindHalfClose && serves:
		r.onHalfClose(id)
	case k == kindCancel && serves:
		r.server.onCancel(id)
	default:
		return broken("a frame of kind %d", k)
	}
	return nil
}

// change runs f under the mutex, and returns the stream. It returns nil for a stream that has ended,
// whose frames are dropped.
func (c *conn) change(id uint64, f func(*stream)) *stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.streams[id]
	if s == nil || s.ended {
		return nil
	}
	f(s)
	return s
}

// find returns a stream, or nil if it has ended.
func (c *conn) find(id uint64) *stream { return c.change(id, func(*stream) {}) }

func (r *reader) onMessage(id uint64, body []byte) (err error) {
	s := r.change(id, func(s *stream) {
		if s.unread >= window || s.inputEnd != nil || len(r.out) > maxUnwritten {
			err = broken("a message that it had no credit for")
			return
		}
		s.unread += messageCost + len(body)
		s.queue = append(s.queue, body)
	})
	switch {
	case s == nil || err != nil:
	case s.served != nil:
		r.server.start(s)
	case s.method != HostCall: // the caller of a unary method waits for the end
		signal(s.ready)
	}
	return err
}

func (r *reader) onBegin(id, size uint64) error {
	if size > maxMessage {
		return broken("a message of %d bytes", size)
	}
	if s := r.find(id); s != nil {
		s.pieces, s.size = nil, int(size)
	}
	return nil
}

func (r *reader) onPiece(id uint64, size int) error {
	s := r.find(id)
	if s == nil {
		_, err := r.in.Discard(size)
		return err
	}
	have := len(s.pieces)
	if size == 0 || have+size > s.size {
		return broken("a piece beyond its message")
	}
	if have+size > cap(s.pieces) {
		s.pieces = slices.Grow(s.pieces, min(growth*(have+size), s.size)-have)
	}
	s.pieces = s.pieces[:have+size]
	if _, err := io.ReadFull(r.in, s.pieces[have:]); err != nil || len(s.pieces) < s.size {
		return err
	}
	body := s.pieces
	s.pieces, s.size = nil, 0
	return r.onMessage(id, body)
}

// onLoan copies a message out of the arena, where the other side could still change it. The release
// goes with the next write.
func (r *reader) onLoan(id, offset, size uint64) error {
	if r.arenas == nil {
		return broken("a loan without an arena")
	}
	var body []byte
	if r.find(id) != nil {
		var err error
		if body, err = r.arenas.other.Read(offset, size); err != nil {
			return broken("a loan that can't be read: %v", err)
		}
	}
	r.mu.Lock()
	r.out = appendNumbers(r.out, kindRelease, 0, int(offset%arenaSize))
	unwritten := len(r.out)
	r.mu.Unlock()
	signal(r.used)
	if unwritten > maxUnwritten {
		return broken("loans, and reads nothing")
	}
	if body == nil {
		return nil
	}
	return r.onMessage(id, body)
}

func (r *reader) onCredit(id, bytes uint64) (err error) {
	var credited chan struct{}
	r.change(id, func(s *stream) {
		if bytes > uint64(s.spent) { //nolint:gosec // not negative
			err = broken("more credit than was spent")
			return
		}
		s.spent -= int(bytes) //nolint:gosec // at most spent
		credited = s.credited
	})
	signal(credited)
	return err
}

func (r *reader) onHalfClose(id uint64) {
	if s := r.change(id, func(s *stream) { s.inputEnd = io.EOF }); s != nil {
		signal(s.ready)
	}
}

func (r *reader) onEnd(id uint64, body []byte) error {
	outcome := io.EOF
	if len(body) > 0 {
		failure := status.New(codes.OK, "").Proto()
		if err := proto.Unmarshal(body, failure); err != nil || failure.GetCode() == 0 {
			return broken("an end that can't be decoded")
		}
		outcome = status.ErrorProto(failure)
	}
	wasLast := false
	s := r.change(id, func(s *stream) {
		s.end(outcome)
		wasLast = r.remove(s)
	})
	if s != nil {
		s.wakeAll()
	}
	if wasLast {
		signal(r.wake)
	}
	return nil
}
