//go:build linux

package mux

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/internal/slow"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

type (
	request  = snakepitv1.PeerOpenRequest
	response = snakepitv1.PeerOpenResponse
)

// rig is a dialer and a server.
type rig struct {
	*Dialer
	t      *testing.T
	cc     *grpc.ClientConn
	server *grpc.Server
	muxes  atomic.Int32 // counts those that were opened
}

type service struct {
	snakepitv1.UnimplementedMuxServer
	*Server
	opened *atomic.Int32
}

func (s service) Open(stream snakepitv1.Mux_OpenServer) error {
	s.opened.Add(1)
	return s.Serve(stream)
}

func listen(t *testing.T) *net.UnixListener {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "s")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close(); _ = os.RemoveAll(dir) })
	return l
}

// firstOnly gives gRPC its first connection, and keeps the later ones for muxes.
type firstOnly struct {
	net.Listener
	accepted bool
	later    chan net.Conn
}

func (l *firstOnly) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || !l.accepted {
			l.accepted = true
			return c, err
		}
		l.later <- c
	}
}

// newRig has a mux on its gRPC stream, on a Unix socket with or without arenas, or under TLS. A nil run has no service.
func newRig(t *testing.T, carrier string, run func(*ServerStream) error) *rig {
	t.Helper()
	var running sync.WaitGroup
	r := &rig{t: t, Dialer: &Dialer{Go: func(f func()) bool { running.Go(f); return true }}}
	l := &firstOnly{Listener: listen(t), later: make(chan net.Conn, 1)}
	target, ours, theirs, secure := "unix:"+l.Addr().String(), insecure.NewCredentials(), insecure.NewCredentials(), func(c net.Conn) net.Conn { return c }
	server := &Server{Run: run, Go: running.Go}
	switch carrier {
	case "TLS":
		donor := httptest.NewTLSServer(nil)
		donor.Close()
		cfg, roots := &tls.Config{Certificates: donor.TLS.Certificates, NextProtos: []string{"h2"}}, x509.NewCertPool()
		roots.AddCert(donor.Certificate())
		l.Listener = httptest.NewUnstartedServer(nil).Listener
		target, ours, theirs = l.Addr().String(), credentials.NewTLS(&tls.Config{RootCAs: roots}), credentials.NewTLS(cfg)
		r.Credentials, secure = ours, func(c net.Conn) net.Conn { return tls.Server(c, cfg) }
	case "socket":
		server.sharing.Store(maxSharing)
		fallthrough
	case "arenas":
		r.Socket = l.Addr().String()
	}
	server.Socket = func(ctx context.Context) ([]byte, func() net.Conn) {
		return make([]byte, TicketSize), func() net.Conn {
			var socket net.Conn
			select {
			case c := <-l.later:
				socket = secure(c)
			case <-ctx.Done():
				return nil
			}
			context.AfterFunc(ctx, func() { _ = socket.Close() })
			_, _ = io.ReadFull(socket, make([]byte, len(magic)+TicketSize))
			return socket
		}
	}
	r.server = grpc.NewServer(grpc.WaitForHandlers(true), grpc.Creds(theirs))
	if run != nil {
		snakepitv1.RegisterMuxServer(r.server, service{Server: server, opened: &r.muxes})
	}
	running.Go(func() { _ = r.server.Serve(l) })
	var err error
	if r.cc, err = grpc.NewClient(target, grpc.WithTransportCredentials(ours)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.cc.Close(); r.server.Stop(); running.Wait() })
	if carrier == "TLS" {
		<-r.replace(r.cc, nil) // no call waits for a mux over a network
	}
	return r
}

func onEachCarrier(t *testing.T, run func(*ServerStream) error, test func(*rig)) {
	t.Helper()
	for _, carrier := range []string{"gRPC", "socket", "arenas", "TLS"} {
		t.Run(carrier, func(t *testing.T) { test(newRig(t, carrier, run)) })
	}
}

// echo returns each message.
func echo(s *ServerStream) error {
	for {
		var m request
		err := s.RecvMsg(&m)
		if err == nil {
			err = s.SendMsg(&response{Payload: m.GetPayload(), More: s.SharesMemory()})
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil || s.Method() == HostCall {
			return err
		}
	}
}

func (r *rig) call(ctx context.Context, parts ...[]byte) (*response, Answer, error) {
	var reply response
	answer, err := r.Call(ctx, r.cc, &request{Payload: parts[0]}, parts[1:], &reply)
	return &reply, answer, err
}

func (r *rig) stream(ctx context.Context) grpc.ClientStream {
	r.t.Helper()
	s := r.NewStream(ctx, r.cc, PeerOpen)
	if s == nil {
		r.t.Fatal("there is no mux")
	}
	if err := s.SendMsg(&request{}); err != nil {
		r.t.Fatal(err)
	}
	return s
}

func TestMessagesOfEverySizeArriveWholeBesideEachOther(t *testing.T) {
	slow.Test(t)
	onEachCarrier(t, echo, func(r *rig) {
		t := r.t
		var callers sync.WaitGroup
		for i, size := range []int{0, 1, maxPiece - headSize - 1, maxPiece - headSize, maxPiece, window, window + 1, 3 << 20, 30 << 20} {
			callers.Go(func() {
				first, second := bytes.Repeat([]byte{byte(i)}, size/3), bytes.Repeat([]byte{byte(i + 100)}, size-size/3)
				for range 3 {
					got, _, err := r.call(t.Context(), first, nil, second)
					if err != nil || !bytes.Equal(got.GetPayload(), append(first, second...)) || got.GetMore() != (filepath.Base(t.Name()) == "arenas") {
						t.Errorf("%d bytes: got %d, by shared memory: %t, %v", size, len(got.GetPayload()), got.GetMore(), err)
					}
				}
			})
		}
		callers.Wait()
		if r.muxes.Load() != 1 {
			t.Errorf("%d muxes", r.muxes.Load())
		}
	})
}

func TestArenaIsUsedAgainAndAgain(t *testing.T) {
	slow.Test(t)
	r := newRig(t, "arenas", echo)
	for range 3 * arenaSize >> 24 {
		if _, _, err := r.call(t.Context(), make([]byte, 16<<20)); err != nil {
			t.Fatal(err)
		}
	}
	own := r.current.Load().arenas.own
	if offset, ok := own.Lend(make([]byte, 1)); !ok || offset != 0 {
		t.Errorf("the arena is lent up to %d", offset)
	}
}

func TestMessageBeyondTheLimitIsNotSent(t *testing.T) {
	r := newRig(t, "gRPC", echo)
	part := make([]byte, maxMessage/2+1)
	if _, answer, err := r.call(t.Context(), part, part); err == nil || errors.Is(err, ErrNotSent) || answer.Sent {
		t.Errorf("%+v, %v", answer, err)
	}
	if _, _, err := r.call(t.Context(), nil); err != nil {
		t.Error(err)
	}
}

func TestStreamThatIsNotReadHoldsUpItsSenderAndNoOtherStream(t *testing.T) {
	const size, count = 10_000, 1000
	var sent atomic.Int64
	blocked := make(chan struct{}, 1)
	onEachCarrier(t, func(s *ServerStream) error {
		if s.Method() == HostCall {
			return echo(s)
		}
		for sent.Store(0); sent.Load() < count; sent.Add(1) {
			if sent.Load() == window/size {
				blocked <- struct{}{}
			}
			if err := s.SendMsg(&response{Payload: bytes.Repeat([]byte{byte(sent.Load())}, size)}); err != nil {
				return err
			}
		}
		return nil
	}, func(r *rig) {
		t := r.t
		s := r.stream(t.Context())
		<-blocked
		for range 50 {
			if _, _, err := r.call(t.Context(), []byte("beside")); err != nil {
				t.Fatal(err)
			}
		}
		if ahead := sent.Load() * size; ahead > window+size {
			t.Errorf("%d bytes were sent ahead", ahead)
		}
		for i := range count {
			var m response
			if err := s.RecvMsg(&m); err != nil || m.GetPayload()[0] != byte(i) {
				t.Fatalf("message %d: %v", i, err)
			}
		}
		if err := s.RecvMsg(&response{}); !errors.Is(err, io.EOF) || s.Context().Err() == nil {
			t.Errorf("the end: %v", err)
		}
	})
}

func TestStatusAndHeaderReachTheCaller(t *testing.T) {
	long := string(bytes.Repeat([]byte("why "), 100_000))
	onEachCarrier(t, func(s *ServerStream) error {
		_ = s.SetHeader(metadata.Pairs("owner", "there"))
		return status.Error(codes.NotFound, long)
	}, func(r *rig) {
		t := r.t
		_, answer, err := r.call(t.Context(), nil)
		if st := status.Convert(err); st.Code() != codes.NotFound || st.Message() != long || !answer.Sent || answer.Header.Get("owner")[0] != "there" {
			t.Errorf("%+v, %.100v", answer, err)
		}
	})
}

func TestHandlerTellsACancelFromALostCaller(t *testing.T) {
	began, lost := make(chan struct{}), make(chan bool)
	onEachCarrier(t, func(s *ServerStream) error {
		ctx, release := callerloss.ConnOf(s.Context()).Watch(s.Context())
		defer release()
		began <- struct{}{}
		<-ctx.Done()
		lost <- callerloss.IsLost(ctx)
		return nil
	}, func(r *rig) {
		t := r.t
		ctx, cancel := context.WithCancel(t.Context())
		r.stream(ctx)
		<-began
		cancel()
		if <-lost {
			t.Error("a cancel counts as a loss")
		}
		s := r.stream(t.Context())
		<-began
		_ = r.cc.Close()
		if err := s.RecvMsg(&response{}); !<-lost || errors.Is(err, io.EOF) {
			t.Errorf("a loss counts as a cancel; the caller has %v", err)
		}
	})
}

func TestServerThatStopsGracefullyFinishesItsStreamsAndNeedsNoTimeout(t *testing.T) {
	onEachCarrier(t, echo, func(r *rig) {
		t := r.t
		s := r.stream(t.Context())
		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(r.server.GracefulStop)
		var err error
		for err == nil {
			_, _, err = r.call(t.Context(), nil)
		}
		if !errors.Is(err, ErrNotSent) {
			t.Errorf("a call during the stop: %v", err)
		}
		if err := errors.Join(s.SendMsg(&request{}), s.CloseSend(), s.RecvMsg(&response{}), s.RecvMsg(&response{})); err != nil {
			t.Error(err)
		}
	})
}

func TestStreamsBeyondTheLimitGetAnotherMux(t *testing.T) {
	slow.Test(t)
	r := newRig(t, "socket", echo)
	for range maxOpen + 1 {
		r.stream(t.Context())
	}
	if _, _, err := r.call(t.Context(), nil); err != nil || r.muxes.Load() != 2 {
		t.Errorf("%d muxes, %v", r.muxes.Load(), err)
	}
}

func TestServerWithoutTheServiceIsNotAskedForEachCall(t *testing.T) {
	r := newRig(t, "gRPC", nil)
	if _, _, err := r.call(t.Context(), nil); !errors.Is(err, ErrNotSent) {
		t.Error(err)
	}
	r.Go = func(func()) bool { t.Error("it's asked again"); return false }
	if s := r.NewStream(t.Context(), r.cc, PeerOpen); s != nil {
		t.Error("there is a stream")
	}
}

func TestSocketThatCannotBeReachedIsGivenUp(t *testing.T) {
	r := newRig(t, "socket", echo)
	r.Socket = "/none"
	for range maxSocketFailures {
		if _, _, err := r.call(t.Context(), nil); !errors.Is(err, ErrNotSent) {
			t.Error(err)
		}
	}
	if _, _, err := r.call(t.Context(), nil); err != nil {
		t.Error(err)
	}
}
