package node

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// relayServer passes a node's requests on to a node that it can't reach. The sender opens the stream /snakepit.v1.Relay/Pass,
// whose metadata names the target and the method. Messages and the final status pass as they are, so a broken connection on
// either leg looks like that of a direct request. The server uses only its direct connection, so no request goes round, and
// it never repeats a request.
type relayServer struct {
	// Dial returns the direct connection to a node.
	Dial func(ctx context.Context, node string) (grpc.ClientConnInterface, error)

	readers sync.WaitGroup
}

// Register adds the service to a node's gRPC server.
func (s *relayServer) Register(r grpc.ServiceRegistrar) {
	pass := func(_ any, from grpc.ServerStream) error { return s.pass(from) }
	r.RegisterService(&grpc.ServiceDesc{
		ServiceName: service, HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{{StreamName: streamName, Handler: pass, ServerStreams: true, ClientStreams: true}},
	}, s)
}

// Wait returns once the last goroutine has ended. The gRPC server must have stopped before.
func (s *relayServer) Wait() { s.readers.Wait() }

// pass returns an error of errdefs only before it has sent anything. The sender takes any other for a request
// that may have run.
func (s *relayServer) pass(from grpc.ServerStream) error {
	ctx, cancel := context.WithCancel(from.Context())
	defer cancel()
	target, method := valueOf(ctx, targetKey), valueOf(ctx, methodKey)
	if method != "" && !isRelayed(method) {
		return errdefs.ToWholeStatus(errdefs.New(errdefs.Protocol, "a node doesn't relay %.64q", method))
	}
	conn, err := s.Dial(ctx, target)
	if err != nil {
		return errdefs.ToWholeStatus(errdefs.Wrap(errdefs.HostUnreachable, err, "the node in between can't reach that node either"))
	}
	if method == "" {
		return from.SendMsg(&emptypb.Empty{})
	}
	to, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		return errdefs.ToWholeStatus(errdefs.Wrap(errdefs.HostUnreachable, err, "the node in between can't reach that node either"))
	}
	s.readers.Go(func() {
		if copyMessages(to, from) == nil { // After a failure of either stream, the handler's own copy ends too.
			_ = to.CloseSend() // never fails
		}
	})
	return copyMessages(from, to)
}

// isRelayed admits the services of the engine. Others judge a request by the node that it comes from.
func isRelayed(method string) bool {
	return strings.HasPrefix(method, "/"+snakepitv1.Peer_ServiceDesc.ServiceName+"/") ||
		strings.HasPrefix(method, "/"+snakepitv1.Results_ServiceDesc.ServiceName+"/")
}

func valueOf(ctx context.Context, key string) string {
	return strings.Join(metadata.ValueFromIncomingContext(ctx, key), ",")
}

type stream interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// copyMessages holds one message at a time, so a slow reader slows the writer down. It returns nil at the end of from.
func copyMessages(to, from stream) error {
	for {
		var m emptypb.Empty // It keeps all fields, as unknown ones.
		err := from.RecvMsg(&m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = to.SendMsg(&m)
		}
		if err != nil {
			return err
		}
	}
}
