package mux

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// maxOpen is how many streams a dialer opens on a mux at a time. Further streams get another mux.
const maxOpen = 8192

// ErrNotSent says that a call hasn't left this process, and needs a gRPC request.
var ErrNotSent = errors.New("no mux takes the call")

// Answer is what [Dialer.Call] learns beside the reply.
type Answer struct {
	Header metadata.MD
	Sent   bool // the call may have reached the host
}

// Call makes a unary call of [HostCall]. The payload of req goes on with more. ctx bounds only the
// wait, since the request names its own timeout. Call fails with [ErrNotSent] where there is no mux.
func (d *Dialer) Call(ctx context.Context, cc Conn, req any, more [][]byte, reply any) (Answer, error) {
	s := new(stream)
	if ctx.Err() != nil || !d.open(ctx, cc, s, HostCall, 0) {
		return Answer{}, ErrNotSent
	}
	if err := s.send(ctx, req, more); err != nil {
		s.abort(err)
		if errors.Is(err, io.EOF) { // the host runs nothing before it has the whole message
			err = ErrNotSent
		}
		return Answer{}, err
	}
	s.conn.flush()
	select {
	case <-s.ready:
	case <-ctx.Done():
		s.abort(status.FromContextError(ctx.Err()).Err())
	}
	// The stream has ended, so nothing changes it any more.
	answer := Answer{Header: s.header, Sent: true}
	switch {
	case errors.Is(s.inputEnd, io.EOF) && len(s.queue) == 1:
		return answer, decode(s.queue[0], reply)
	case errors.Is(s.inputEnd, io.EOF):
		return answer, status.Errorf(codes.Internal, "the host has answered a call with %d results", len(s.queue))
	case ctx.Err() == nil && s.id > s.conn.handed.Load(): // the mux has ended before it wrote the call
		return Answer{}, ErrNotSent
	}
	return answer, s.inputEnd
}

// open numbers a stream, and reports false if the mux takes no more. The opening is written with the
// stream's first message.
func (c *conn) open(s *stream, m Method, timeout time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retired = c.retired || len(c.streams) >= maxOpen
	if c.retired || c.err != nil {
		return false
	}
	c.last++
	s.init(c, c.last, m)
	c.streams[s.id] = s
	c.out = appendNumbers(c.out, kindOpen, s.id, int(m), int(timeout.Microseconds()))
	return true
}

// abort cancels a stream that hasn't ended.
func (s *stream) abort(why error) {
	c := s.conn
	c.mu.Lock()
	wasOpen := !s.ended
	if wasOpen {
		s.end(why)
		s.queue = nil
		c.remove(s)
		c.hasCancelled = true
		c.out = appendFrame(c.out, kindCancel, s.id, 0)
	}
	c.mu.Unlock()
	if wasOpen {
		s.wakeAll()
		c.flush()
	}
}

// NewStream opens a stream that ends with ctx, or returns nil where there is no mux.
func (d *Dialer) NewStream(ctx context.Context, cc Conn, m Method) grpc.ClientStream {
	var timeout time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline), time.Microsecond)
	}
	s := new(clientStream)
	if ctx.Err() != nil || !d.open(ctx, cc, &s.stream, m, timeout) {
		return nil
	}
	ctx, s.finish = context.WithCancel(ctx)
	s.ctx = ctx
	s.stopWatching = context.AfterFunc(ctx, func() { s.abort(status.FromContextError(ctx.Err()).Err()) })
	return s
}

// clientStream implements grpc.ClientStream.
type clientStream struct {
	stream

	ctx          context.Context //nolint:containedctx // the interface hands it out
	finish       context.CancelFunc
	stopWatching func() bool
	outcome      error // what RecvMsg has returned at the end
}

func (s *clientStream) Context() context.Context { return s.ctx }

func (s *clientStream) SendMsg(m any) error {
	err := s.send(s.ctx, m, nil)
	if err != nil && !errors.Is(err, io.EOF) {
		s.abort(err)
		s.finish()
	}
	signal(s.conn.used)
	signal(s.conn.wake)
	return err
}

func (s *clientStream) CloseSend() error {
	s.queueControl(kindHalfClose, "")
	signal(s.conn.wake)
	return nil
}

func (s *clientStream) RecvMsg(m any) error {
	if s.outcome != nil {
		return s.outcome
	}
	if err := s.ctx.Err(); err != nil {
		s.outcome = status.FromContextError(err).Err()
	} else {
		s.outcome = s.recv(s.ctx, m)
	}
	if s.outcome != nil {
		s.stopWatching()
		s.abort(s.outcome)
		s.finish()
	}
	return s.outcome
}

// Header doesn't block. The header is there once a message or the end has arrived.
func (s *clientStream) Header() (metadata.MD, error) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.header, nil
}

func (s *clientStream) Trailer() metadata.MD { return nil }
