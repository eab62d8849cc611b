package rpc

import (
	"context"
	"maps"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// muxServer implements snakepit.v1.Mux.
type muxServer struct {
	snakepitv1.UnimplementedMuxServer
	*mux.Server
}

// Open implements snakepitv1.MuxServer.
func (m muxServer) Open(stream snakepitv1.Mux_OpenServer) error { return m.Serve(stream) }

// runMuxed runs a stream of a client's mux. It's counted and checked as the gRPC request of its method is.
func (a *api) runMuxed(s *mux.ServerStream) error {
	switch s.Method() { //nolint:exhaustive // the rest is for nodes
	case mux.HostCall:
		return a.callMuxed(s)
	case mux.HostStream:
		return a.stream(a, s, &grpc.StreamServerInfo{FullMethod: snakepitv1.Host_Stream_FullMethodName}, func(any, grpc.ServerStream) error {
			return a.Stream(&grpc.GenericServerStream[snakepitv1.HostStreamRequest, snakepitv1.HostStreamResponse]{ServerStream: s})
		})
	}
	return errdefs.ToStatus(errdefs.New(errdefs.Unimplemented, "only nodes forward calls"))
}

// callMuxed copies a large result from the worker's shared memory straight into the client's.
func (a *api) callMuxed(s *mux.ServerStream) error {
	var req snakepitv1.HostCallRequest
	if err := s.RecvMsg(&req); err != nil {
		return err
	}
	var result driver.Message
	_, err := a.unary(s.Context(), &req, &grpc.UnaryServerInfo{FullMethod: snakepitv1.Host_Call_FullMethodName}, func(ctx context.Context, _ any) (_ any, err error) {
		_, result, err = a.call(ctx, &req, unaryDoor{setHeader: s.SetHeader, inPlace: s.SharesMemory()})
		return nil, err
	})
	if result.Release != nil {
		defer result.Release()
	}
	if err != nil {
		return err
	}
	return s.SendMsg(&snakepitv1.HostCallResponse{Payload: result.Payload})
}

// runMuxed runs a stream of another node's mux.
func (s *PeerServer) runMuxed(stream *mux.ServerStream) error {
	if stream.Method() != mux.PeerOpen {
		return errdefs.ToStatus(errdefs.New(errdefs.Unimplemented, "this connection is for nodes"))
	}
	return s.Open(&grpc.GenericServerStream[snakepitv1.PeerOpenRequest, snakepitv1.PeerOpenResponse]{ServerStream: stream})
}

// openPeerStream begins a forwarded call: on the mux to its node, or else as a gRPC stream.
func (p *peers) openPeerStream(ctx context.Context, node string, conn grpc.ClientConnInterface) (snakepitv1.Peer_OpenClient, error) {
	if cc, ok := conn.(mux.Conn); ok {
		if s := p.dialerOf(node, cc).NewStream(ctx, cc, mux.PeerOpen); s != nil {
			return &grpc.GenericClientStream[snakepitv1.PeerOpenRequest, snakepitv1.PeerOpenResponse]{ClientStream: s}, nil
		}
	}
	return snakepitv1.NewPeerClient(conn).Open(ctx)
}

// peerMux is the mux on a node's present connection.
type peerMux struct {
	conn   mux.Conn
	dialer *mux.Dialer
}

func (p *peers) dialerOf(node string, conn mux.Conn) *mux.Dialer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.muxes[node].conn != conn {
		maps.DeleteFunc(p.muxes, func(_ string, m peerMux) bool { return m.conn.GetState() == connectivity.Shutdown })
		p.muxes[node] = peerMux{conn, &mux.Dialer{Go: p.goMux}}
	}
	return p.muxes[node].dialer
}

// goMux runs a mux, which ends when the owner of its connection closes that.
func (p *peers) goMux(run func()) bool {
	p.running.Go(run)
	return true
}
