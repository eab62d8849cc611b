package mux

import (
	"context"
	"io"
	"sync"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// stream is one call on one side of a mux.
type stream struct {
	conn   *conn
	id     uint64
	method Method
	ready  chan struct{}      // capacity 1: recv has something to look at
	cancel context.CancelFunc // ends the handler's context; nil on the caller's side
	caller context.Context    //nolint:containedctx // ends when the caller leaves; nil on the other side

	// Only the mux's reader uses these.
	served *ServerStream // set until its first message starts its handler
	pieces []byte        // what has arrived of a large message
	size   int           // of that message

	// The mux's mutex guards these.
	queue    [][]byte  // messages that have arrived
	first    [1][]byte // queue begins here, since most streams get one message
	inputEnd error     // what recv returns after the queue; nil: more may come
	ended    bool      // nothing is sent any more
	header   metadata.MD
	spent    int           // of the window for sending
	unread   int           // of the window for receiving, until it's given back
	owed     int           // the part of unread that recv has taken
	credited chan struct{} // capacity 1: send may look again; made by the first send that waits
}

func (s *stream) init(c *conn, id uint64, m Method) {
	s.conn, s.id, s.method = c, id, m
	s.ready = make(chan struct{}, 1)
	s.queue = s.first[:0]
}

// end ends the stream in both directions. The mutex is held; wakeAll follows.
func (s *stream) end(err error) {
	if !s.ended {
		s.ended, s.inputEnd = true, err
	}
}

// wakeAll follows end. An ended stream doesn't change credited.
func (s *stream) wakeAll() {
	if s.cancel != nil {
		s.cancel()
	}
	signal(s.ready)
	signal(s.credited)
}

// recv blocks for the next message.
func (s *stream) recv(ctx context.Context, m any) error {
	for {
		body, err := s.next()
		if body != nil {
			return decode(body, m)
		}
		if err != nil {
			return err
		}
		select {
		case <-s.ready:
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}

// next takes a message, and gives credit for it. It returns neither while the stream waits for one.
func (s *stream) next() (body []byte, err error) {
	c := s.conn
	c.mu.Lock()
	if len(s.queue) == 0 {
		defer c.mu.Unlock()
		return nil, s.inputEnd
	}
	body, s.queue[0] = s.queue[0], nil
	s.queue = s.queue[1:]
	s.owed += messageCost + len(body)
	givesCredit := s.owed >= window/2 && s.inputEnd == nil && s.method != HostCall
	if givesCredit {
		c.out = appendNumbers(c.out, kindCredit, s.id, s.owed)
		s.unread -= s.owed
		s.owed = 0
	}
	c.mu.Unlock()
	if givesCredit {
		signal(c.wake)
	}
	return body, nil
}

// heads has buffers for the heads of messages.
var heads = sync.Pool{New: func() any { return new([512]byte) }} //nolint:gochecknoglobals // memory alone

// send queues a message, whose payload goes on with more. It copies all of it, and blocks while the
// other side doesn't read. It returns io.EOF if the stream or ctx ends first. A flush must follow.
func (s *stream) send(ctx context.Context, m any, more [][]byte) error {
	buffer, _ := heads.Get().(*[512]byte)
	defer heads.Put(buffer)
	head, payload, err := encodeHead(buffer[:0], m)
	if err != nil {
		return err
	}
	parts := append([][]byte{head, payload}, more...)
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	if size > maxMessage {
		e := errdefs.New(errdefs.PayloadTooLarge, "a message of %d bytes, where the knob max_payload allows %d at most", size, maxPayload)
		e.Hint = "send it in chunks"
		return errdefs.ToStatus(e)
	}
	if size > maxPiece {
		return s.sendLarge(ctx, parts, size)
	}
	return s.queueMessage(ctx, size, func(out []byte) []byte {
		out = appendFrame(out, kindMessage, s.id, size)
		for _, part := range parts {
			out = append(out, part...)
		}
		return out
	})
}

// sendLarge sends a message through the arena, or else in pieces, between which other streams' frames go.
func (s *stream) sendLarge(ctx context.Context, parts [][]byte, size int) error {
	arenas := s.conn.arenas
	if offset, ok := arenas.lend(parts); ok {
		err := s.queueMessage(ctx, size, func(out []byte) []byte { return appendNumbers(out, kindLoan, s.id, offset, size) })
		if err != nil {
			arenas.own.Free(offset)
		}
		return err
	}
	err := s.queueMessage(ctx, size, func(out []byte) []byte { return appendNumbers(out, kindBegin, s.id, size) })
	for _, part := range parts {
		for len(part) > 0 && err == nil {
			piece := part[:min(len(part), maxPiece)]
			part = part[len(piece):]
			err = s.queueFrame(ctx, roomForPieces, noCost, func(out []byte) []byte {
				return append(appendFrame(out, kindPiece, s.id, len(piece)), piece...)
			})
		}
	}
	return err
}

// queueMessage adds the frame that begins a message of size bytes.
func (s *stream) queueMessage(ctx context.Context, size int, add func(out []byte) []byte) error {
	return s.queueFrame(ctx, roomForMessages, messageCost+size, add)
}

// noCost is the cost of a frame that needs no credit.
const noCost = 0

// queueFrame adds a frame once fewer than room bytes wait, and the stream has credit.
func (s *stream) queueFrame(ctx context.Context, room, cost int, add func(out []byte) []byte) error {
	c := s.conn
	for {
		c.mu.Lock()
		ended := s.ended
		wait := s.obstacle(room, cost)
		if !ended && wait == nil {
			s.spent += cost
			c.out = add(c.out)
		}
		c.mu.Unlock()
		if ended {
			return io.EOF
		}
		if wait == nil {
			return nil
		}
		signal(c.wake)
		select {
		case <-wait:
		case <-c.done:
		case <-ctx.Done():
			return io.EOF
		}
	}
}

// obstacle returns what a frame has to wait for; nil: nothing. The mutex is held.
func (s *stream) obstacle(room, cost int) <-chan struct{} {
	c := s.conn
	switch {
	case s.ended:
		return nil
	case cost != noCost && s.spent >= window:
		if s.credited == nil {
			s.credited = make(chan struct{}, 1)
		}
		return s.credited
	case len(c.out) >= room:
		if c.room == nil {
			c.room = make(chan struct{})
		}
		return c.room
	}
	return nil
}

// queueControl adds a frame that never waits, unless the stream has ended.
func (s *stream) queueControl(k kind, body string) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if !s.ended {
		c.out = append(appendFrame(c.out, k, s.id, len(body)), body...)
	}
}
