package mux

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// answerWait is how long each side may take for its step in the opening of a mux.
	answerWait = 10 * time.Second
	// askAgainAfter is how long a host that has no mux isn't asked for one. It may be upgraded.
	askAgainAfter = 10 * time.Second
	// cancelWait is how long a mux that is closed waits for the host to read its cancels.
	cancelWait = 200 * time.Millisecond
	// maxSocketFailures is after how many failures in a row a dialer does without a socket of its own. A
	// proxy that only speaks HTTP/2 refuses each, and a load balancer leads to other hosts.
	maxSocketFailures = 3
)

// Conn is a gRPC connection, such as a *grpc.ClientConn.
type Conn interface {
	grpc.ClientConnInterface
	GetState() connectivity.State
	WaitForStateChange(ctx context.Context, from connectivity.State) bool
}

// Dialer keeps a mux open on one gRPC connection. The mux begins with the first call. It ends with the
// connection, and after its last call once the host has asked the connection to leave.
//
// Where no mux can be opened, the caller makes a gRPC request instead. That reaches a host without the
// service, and gives the usual error for a host that is away.
type Dialer struct {
	// Socket is the path of the Unix socket that the connection leads to; empty: it has none.
	Socket string
	// Credentials are those of a connection over TCP. Without them and Socket, the mux gets no socket of its own.
	Credentials credentials.TransportCredentials
	// Go runs the goroutine of a mux, or reports false because the connection's owner has closed it.
	Go func(func()) bool
	// Closing is closed before the connection is. Its muxes then end by themselves, without losing a cancel.
	// It may be nil.
	Closing <-chan struct{}

	current atomic.Pointer[conn] // nil: there is none

	mu             sync.Mutex    // guards the fields below
	opening        chan struct{} // closed when a mux is open or has failed; nil: none is being opened
	pausedUntil    time.Time
	socketFailures int
}

// open opens a stream, and reports false if there is no mux for it.
func (d *Dialer) open(ctx context.Context, cc Conn, s *stream, m Method, timeout time.Duration) bool {
	s.caller = ctx
	c := d.current.Load()
	if c != nil && c.open(s, m, timeout) {
		return true
	}
	known := d.replace(cc, c) //nolint:contextcheck // other calls wait for it too
	if d.Socket == "" && d.Credentials != nil {
		return false // a socket over a network takes several round trips, and gRPC serves meanwhile
	}
	select {
	case <-known:
	case <-ctx.Done():
		return false
	}
	c = d.current.Load()
	return c != nil && c.open(s, m, timeout)
}

// replace begins to open a mux in the place of old, unless that is done or under way. The channel is
// closed when the outcome is known.
func (d *Dialer) replace(cc Conn, old *conn) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.opening != nil {
		return d.opening
	}
	known := make(chan struct{})
	isDue := d.current.Load() == old && !time.Now().Before(d.pausedUntil)
	wantsSocket := (d.Socket != "" || d.Credentials != nil) && d.socketFailures < maxSocketFailures
	if isDue && d.Go(func() { d.run(cc, wantsSocket) }) {
		d.opening = known
	} else {
		close(known)
	}
	return known
}

// opened publishes the outcome of replace; c is nil after a failure.
func (d *Dialer) opened(c *conn, note func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	note()
	d.current.Store(c)
	close(d.opening)
	d.opening = nil
}

// run owns one mux, from its opening to its end.
func (d *Dialer) run(cc Conn, wantsSocket bool) {
	var parts sync.WaitGroup
	defer parts.Wait()
	ctx, cancel := context.WithCancel(errdefs.AskForWhole(context.Background()))
	defer cancel()
	var open atomic.Pointer[conn]
	parts.Go(func() {
		select {
		case <-d.Closing:
			open.Load().sendCancels()
			cancel()
		case <-ctx.Done():
		}
	})
	stream, ticket, err := greet(ctx, cancel, cc, wantsSocket)
	if err != nil {
		d.opened(nil, func() {
			if status.Code(err) != codes.Unavailable {
				d.pausedUntil = time.Now().Add(askAgainAfter)
			}
		})
		return
	}
	c := newConn(clientCarrier(stream))
	read := c.read
	if len(ticket) > 0 {
		onSocket, socket, err := d.dialSocket(stream.Context(), ticket)
		if err != nil {
			d.opened(nil, func() { d.socketFailures++ })
			return
		}
		defer func() { _ = socket.Close() }() // the mux has ended
		c = onSocket
		read = func() error { return readWithin(stream, c, socket, &parts) }
	}
	defer c.arenas.close()
	parts.Go(c.write)
	parts.Go(c.tidy)
	parts.Go(func() {
		cc.WaitForStateChange(ctx, connectivity.Ready) // as after the host's GOAWAY
		c.retire()
	})
	open.Store(c)
	d.opened(c, func() { d.socketFailures = 0 })
	c.fail(read())
	d.current.CompareAndSwap(c, nil)
}

type originKey struct{}

// Detach is context.WithoutCancel for a caller that passes the cancel of ctx on by itself, a moment later.
// A mux that closes within that moment still sends the cancel.
func Detach(ctx context.Context) context.Context {
	return context.WithValue(context.WithoutCancel(ctx), originKey{}, ctx)
}

// endOf is ctx.Err, but knows of a cancel that is still on its way to a detached context.
func endOf(ctx context.Context) error {
	if origin, ok := ctx.Value(originKey{}).(context.Context); ok && errors.Is(origin.Err(), context.Canceled) {
		return context.Canceled
	}
	return ctx.Err()
}

// sendCancels returns when the host has read all frames and ended the mux, or after cancelWait. The host
// would take a caller whose cancel is cut off for lost, and let its call go on. c may be nil.
func (c *conn) sendCancels() {
	if c == nil {
		return
	}
	c.mu.Lock()
	open := slices.Collect(maps.Values(c.streams))
	c.mu.Unlock()
	for _, s := range open {
		if err := endOf(s.caller); err != nil { // its own goroutine may not have noticed yet
			s.abort(status.FromContextError(err).Err())
		}
	}
	c.mu.Lock()
	c.retired, c.closing = true, true
	hasCancelled := c.hasCancelled
	c.mu.Unlock()
	if hasCancelled {
		signal(c.wake)
		c.pause(cancelWait)
	}
}

// greet opens the gRPC stream of a mux, and returns the host's ticket. cancel ends ctx.
func greet(ctx context.Context, cancel func(), cc Conn, wantsSocket bool) (snakepitv1.Mux_OpenClient, []byte, error) {
	if wantsSocket {
		ctx = metadata.AppendToOutgoingContext(ctx, socketHeader, "1")
	}
	stream, err := snakepitv1.NewMuxClient(cc).Open(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer time.AfterFunc(answerWait, cancel).Stop()
	// gRPC lets a stream through before it reports its connection as ready. Any other state retires the mux.
	cc.WaitForStateChange(ctx, connectivity.Connecting)
	first, err := stream.Recv()
	return stream, first.GetTicket(), err
}

func clientCarrier(stream snakepitv1.Mux_OpenClient) carrier {
	return &grpcCarrier{
		recv: func() ([]byte, error) {
			m, err := stream.Recv()
			return m.GetFrames(), err
		},
		send:      func(frames []byte) error { return stream.Send(&snakepitv1.MuxOpenRequest{Frames: frames}) },
		closeSend: stream.CloseSend,
	}
}

// readWithin reads a mux on a socket until that ends, or its gRPC stream.
func readWithin(stream snakepitv1.Mux_OpenClient, c *conn, socket net.Conn, parts *sync.WaitGroup) error {
	ended := make(chan error, 1)
	parts.Go(func() {
		_, err := stream.Recv()
		ended <- err
		wait := linger
		if status.Code(err) == codes.Canceled { // this side has closed the connection
			wait = 0
		}
		_ = socket.SetReadDeadline(time.Now().Add(wait)) // a closed socket fails anyway
	})
	err := c.read()
	select {
	case why := <-ended:
		if why != nil && !errors.Is(why, io.EOF) {
			return why
		}
	default:
	}
	return err
}
