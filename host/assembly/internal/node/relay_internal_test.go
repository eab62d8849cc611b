package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// owner echoes the messages of a call, and refuses to close a session.
type owner struct {
	snakepitv1.UnimplementedPeerServer

	ended chan error
}

func (o owner) Open(s snakepitv1.Peer_OpenServer) error {
	for {
		m, err := s.Recv()
		if err != nil {
			o.ended <- err
			return nil //nolint:nilerr // the test reads it
		}
		if err := s.Send(&snakepitv1.PeerOpenResponse{Payload: m.GetPayload()}); err != nil {
			return err
		}
	}
}

func (owner) CloseSession(_ context.Context, r *snakepitv1.PeerCloseSessionRequest) (*snakepitv1.PeerCloseSessionResponse, error) {
	if r.GetTerminate() {
		return &snakepitv1.PeerCloseSessionResponse{}, nil
	}
	return nil, errdefs.ToWholeStatus(errdefs.New(errdefs.SessionMoved, "%s has moved", r.GetSession()))
}

func serve(t *testing.T, register func(grpc.ServiceRegistrar)) (*grpc.Server, *grpc.ClientConn) {
	t.Helper()
	server := grpc.NewServer(grpc.WaitForHandlers(true))
	register(server)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	go func() { _ = server.Serve(listener) }()
	conn, err := grpc.NewClient("passthrough:///"+listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() {
		_ = conn.Close()
		server.Stop()
	})
	return server, conn
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func throughThirdNode(t *testing.T) (relayConn, owner, *grpc.Server) {
	t.Helper()
	o := owner{ended: make(chan error, 1)}
	server, direct := serve(t, func(r grpc.ServiceRegistrar) { snakepitv1.RegisterPeerServer(r, o) })
	third := &relayServer{Dial: func(_ context.Context, node string) (grpc.ClientConnInterface, error) {
		if node != "owner" {
			return nil, errors.New("no answer")
		}
		return direct, nil
	}}
	t.Cleanup(third.Wait)
	_, via := serve(t, third.Register)
	return relayConn{Via: via, Target: "owner"}, o, server
}

func openCall(ctx context.Context, t *testing.T, c relayConn) snakepitv1.Peer_OpenClient {
	t.Helper()
	s, err := snakepitv1.NewPeerClient(c).Open(ctx)
	must(t, err)
	for _, payload := range [][]byte{[]byte("small"), bytes.Repeat([]byte("large"), 200_000)} {
		must(t, s.Send(&snakepitv1.PeerOpenRequest{Payload: payload}))
		if got, err := s.Recv(); !bytes.Equal(got.GetPayload(), payload) {
			t.Fatalf("got %d of %d bytes: %v", len(got.GetPayload()), len(payload), err)
		}
	}
	return s
}

func TestMessagesEndsAndErrorsPassAsTheyAre(t *testing.T) {
	c, o, _ := throughThirdNode(t)
	must(t, c.Probe(t.Context()))
	s := openCall(t.Context(), t, c)
	must(t, s.CloseSend())
	if _, err := s.Recv(); !errors.Is(err, io.EOF) || !errors.Is(<-o.ended, io.EOF) {
		t.Errorf("the call has ended with %v", err)
	}
	_, err := snakepitv1.NewPeerClient(c).CloseSession(t.Context(), &snakepitv1.PeerCloseSessionRequest{Terminate: true})
	must(t, err)
	_, err = snakepitv1.NewPeerClient(c).CloseSession(t.Context(), &snakepitv1.PeerCloseSessionRequest{Session: "ann"})
	if e := errdefs.Of(errdefs.FromStatus(err)); e.Reason != errdefs.SessionMoved || e.Message != "ann has moved" {
		t.Errorf("got %v", err)
	}
}

func TestCancelReachesTheOwner(t *testing.T) {
	c, o, _ := throughThirdNode(t)
	ctx, cancel := context.WithCancel(t.Context())
	openCall(ctx, t, c)
	cancel()
	if err := <-o.ended; status.Code(err) != codes.Canceled {
		t.Errorf("the owner has seen %v", err)
	}
}

// The sender takes a status without details for a call that may have run.
func TestLossOfTheOwnerIsNoRefusal(t *testing.T) {
	c, _, server := throughThirdNode(t)
	s := openCall(t.Context(), t, c)
	server.Stop()
	if _, err := s.Recv(); status.Code(err) != codes.Unavailable || len(status.Convert(err).Details()) > 0 {
		t.Errorf("got %v", err)
	}
}

func TestThirdNodeRefusesWhatItCannotOrMayNotPassOn(t *testing.T) {
	c, _, _ := throughThirdNode(t)
	_, err := snakepitv1.NewNodeClient(c).Remove(t.Context(), &snakepitv1.RemoveRequest{})
	if errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.Protocol {
		t.Errorf("another service gives %v", err)
	}
	c.Target = "unreachable"
	if err := errdefs.FromStatus(c.Probe(t.Context())); errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err) {
		t.Errorf("another target gives %v", err)
	}
	_, c.Via = serve(t, func(grpc.ServiceRegistrar) {})
	if c.Probe(t.Context()) == nil {
		t.Error("a node of an earlier release passes for a relay")
	}
}
