package mux

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxServed is how many streams of a mux may be open. It's above maxOpen, since a cancelled stream
	// counts until its handler has returned.
	maxServed = 8 * maxOpen
	// maxSharing is how many muxes of a process may have arenas. A process has only so many mappings.
	maxSharing = 1024
	// maxTimeout is a hundred years in microseconds.
	maxTimeout = 100 * 365 * 24 * 3600 * 1_000_000
	// leaveWait is how long a client has to end its mux by itself, once the server stops.
	leaveWait = 5 * time.Second
)

var errStops = errors.New("the host stops")

// Server runs the streams of muxes. Its fields don't change once it serves.
type Server struct {
	// Run runs one stream, and returns its outcome as a gRPC status. The stream's first message has
	// arrived by then.
	Run func(*ServerStream) error
	// Go runs the goroutines that use the gRPC stream. Some end only after Serve has returned.
	Go func(func())
	// Socket offers the client of ctx a connection of its own, or returns no ticket. Its await blocks until
	// the connection has shown the ticket, and returns nil if ctx ends before. The connection is closed
	// when ctx ends. Socket may be nil.
	Socket func(ctx context.Context) (ticket []byte, await func() net.Conn)
	// Stopping is closed when the server stops. A mux without streams then ends soon, even if its client
	// is frozen. It may be nil.
	Stopping <-chan struct{}
	// Stopped is closed before the gRPC server closes its connections. That ends the standalone muxes. It may be nil.
	Stopped <-chan struct{}

	sharing atomic.Int64 // counts the muxes on sockets, except for standalone ones
}

// Serve is the handler of Mux.Open. It returns when the mux and its streams have ended.
func (cfg *Server) Serve(stream snakepitv1.Mux_OpenServer) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stream.Context()))
	defer cancel()
	var ticket []byte
	var await func() net.Conn
	if len(metadata.ValueFromIncomingContext(ctx, socketHeader)) > 0 && cfg.Socket != nil {
		ticket, await = cfg.Socket(ctx)
	}
	standalone := ticket != nil && isStandalone(ctx)
	if standalone {
		_ = stream.SetHeader(metadata.Pairs(standaloneHeader, "1")) // as below
	}
	_ = stream.Send(&snakepitv1.MuxOpenResponse{Ticket: ticket}) // after an error the stream has ended, which is noticed below
	if ticket == nil {
		return cfg.serve(ctx, newConn(serverCarrier(stream)), (*server).watch)
	}
	opening, opened := context.WithTimeout(stream.Context(), answerWait)
	defer opened()
	stop := context.AfterFunc(opening, cancel)
	socket := await()
	if !stop() || socket == nil {
		return status.Error(codes.Unavailable, "the client hasn't connected")
	}
	mayShare := false
	if !standalone {
		defer cfg.sharing.Add(-1)
		mayShare = cfg.sharing.Add(1) <= maxSharing
	}
	c, err := acceptSocket(socket, ticket, mayShare)
	if err != nil {
		return status.Errorf(codes.Unavailable, "the client's connection: %v", err)
	}
	if standalone {
		return cfg.serve(ctx, c, (*server).watchStandalone)
	}
	defer c.arenas.close()
	defer context.AfterFunc(stream.Context(), func() { _ = socket.SetReadDeadline(time.Now().Add(linger)) })() // a closed socket fails anyway
	return cfg.serve(ctx, c, (*server).watch)
}

func serverCarrier(stream snakepitv1.Mux_OpenServer) carrier {
	return &grpcCarrier{
		recv: func() ([]byte, error) {
			m, err := stream.Recv()
			return m.GetFrames(), err
		},
		send:      func(frames []byte) error { return stream.Send(&snakepitv1.MuxOpenResponse{Frames: frames}) },
		closeSend: func() error { return nil }, // the handler's return ends the stream
	}
}

// server is the side of one mux that runs streams.
type server struct {
	*conn

	run      func(*ServerStream) error
	base     func() context.Context // the parent of the streams' contexts, which never ends
	loss     callerloss.Conn
	idle     chan *ServerStream // hands a stream to a goroutine whose stack has grown already; nil ends that
	handlers sync.WaitGroup
}

// serve runs a mux. watch returns when the mux has ended.
func (cfg *Server) serve(ctx context.Context, c *conn, watch func(*server, *Server)) error {
	s := &server{conn: c, run: cfg.Run, idle: make(chan *ServerStream)}
	base := callerloss.WithConn(context.WithoutCancel(ctx), &s.loss)
	s.base = func() context.Context { return base }
	c.server = s
	cfg.Go(c.write)
	cfg.Go(func() { c.fail(c.read()) }) //nolint:contextcheck // each stream has its own
	s.handlers.Go(c.tidy)
	watch(s, cfg)
	s.handlers.Wait()
	return status.Error(codes.Unavailable, status.Convert(c.err).Message())
}

// watch is for a mux that ends with its gRPC stream.
func (s *server) watch(cfg *Server) {
	select {
	case <-s.done:
	case <-cfg.Stopping:
		for s.pause(leaveWait) {
			s.endIfIdle()
		}
	}
}

func (s *server) endIfIdle() {
	s.mu.Lock()
	isIdle := len(s.streams) == 0 && len(s.out) == 0 && !s.writing
	s.mu.Unlock()
	if isIdle {
		s.fail(errStops)
	}
}

func (s *server) onOpen(id, method, timeout uint64) error {
	if method < uint64(HostCall) || method > uint64(PeerOpen) {
		return broken("a call of method %d", method)
	}
	opened := new(ServerStream)
	opened.init(s.conn, id, Method(method))
	opened.served = opened
	if timeout == 0 {
		opened.ctx, opened.cancel = context.WithCancel(s.base())
	} else {
		opened.ctx, opened.cancel = context.WithTimeout(s.base(), time.Duration(min(timeout, maxTimeout))*time.Microsecond) //nolint:gosec // bounded
	}
	s.mu.Lock()
	open := len(s.streams)
	fits := s.err == nil && id > s.last && open < maxServed
	if fits {
		s.last = id
		s.streams[id] = &opened.stream
	}
	s.mu.Unlock()
	if !fits {
		opened.cancel()
		return broken("call %d out of order, or beside %d others", id, open)
	}
	return nil
}

func (s *server) onCancel(id uint64) {
	cancelled := s.change(id, func(c *stream) {
		c.end(status.Error(codes.Canceled, context.Canceled.Error()))
		c.queue = nil
		if c.served != nil { // no handler will remove it
			s.remove(c)
		}
	})
	if cancelled != nil {
		cancelled.wakeAll()
	}
}

// start runs the handler of a stream that has got its first message.
func (s *server) start(opened *stream) {
	first := opened.served
	opened.served = nil
	select {
	case s.idle <- first:
		return
	default:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil { // else handlers may be waited for already
		s.handlers.Go(func() { s.work(first) })
	}
}

// work runs one stream after the other.
func (s *server) work(next *ServerStream) {
	for next != nil {
		next.finish(s.run(next))
		select {
		case next = <-s.idle:
		case <-s.done:
			return
		}
	}
}

// dismissIdle ends the goroutines that wait for a stream. s may be nil.
func (s *server) dismissIdle() {
	for s != nil {
		select {
		case s.idle <- nil:
		default:
			return
		}
	}
}

// ServerStream is a stream on the side that runs it. It implements grpc.ServerStream.
type ServerStream struct {
	stream

	ctx context.Context //nolint:containedctx // the interface hands it out
}

// Method is the method that the caller asks for.
func (s *ServerStream) Method() Method { return s.method }

// SharesMemory reports whether a large message goes to the caller through an arena.
func (s *ServerStream) SharesMemory() bool { return s.conn.arenas.isMapped() }

// Context ends when the caller cancels or is lost, at its deadline, and when the handler has returned.
func (s *ServerStream) Context() context.Context { return s.ctx }

// RecvMsg blocks for the caller's next message.
func (s *ServerStream) RecvMsg(m any) error { return s.recv(s.ctx, m) }

// SendMsg copies a message, and blocks while the caller doesn't read. The reply of a unary method is
// written with its end.
func (s *ServerStream) SendMsg(m any) error {
	err := s.send(s.ctx, m, nil)
	if errors.Is(err, io.EOF) {
		return status.FromContextError(cmp.Or(s.ctx.Err(), context.Canceled)).Err()
	}
	if s.method != HostCall {
		signal(s.conn.wake)
	}
	return err
}

// SetHeader sends a header of one name and value.
func (s *ServerStream) SetHeader(md metadata.MD) error {
	for name, values := range md {
		s.queueControl(kindHeader, name+"\x00"+values[0])
	}
	return nil
}

// SendHeader is SetHeader.
func (s *ServerStream) SendHeader(md metadata.MD) error { return s.SetHeader(md) }

// SetTrailer does nothing, since no method that a mux carries has trailers.
func (s *ServerStream) SetTrailer(metadata.MD) {}

// finish sends the end, however late it is. The stream counts as open until there is room for that.
func (s *ServerStream) finish(outcome error) {
	var body []byte
	if outcome != nil {
		failure := status.Convert(outcome).Proto()
		failure.Message = strings.ToValidUTF8(failure.GetMessage(), "?")
		body, _ = proto.Marshal(failure) // only a text that isn't UTF-8 fails
	}
	c := s.conn
	_ = s.queueFrame(c.server.base(), roomForMessages, noCost, func(out []byte) []byte { // the caller may have left
		return append(appendFrame(out, kindEnd, s.id, len(body)), body...)
	})
	c.mu.Lock()
	s.end(io.EOF)
	c.remove(&s.stream)
	c.mu.Unlock()
	s.wakeAll()
	c.flush()
}
