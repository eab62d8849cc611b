package node

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"
)

const (
	service    = "snakepit.v1.Relay"
	streamName = "Pass"

	targetKey = "snakepit-relay-target"
	methodKey = "snakepit-relay-method" // empty: the sender only asks whether the target can be reached
)

// relayConn is the connection to the node with the id Target, through the node at the other end of Via.
type relayConn struct {
	Via    grpc.ClientConnInterface
	Target string
}

// Probe fails unless the third node relays, and reaches the target.
func (c relayConn) Probe(ctx context.Context) error {
	return c.Invoke(ctx, "", &emptypb.Empty{}, &emptypb.Empty{})
}

// NewStream implements grpc.ClientConnInterface.
func (c relayConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx = metadata.AppendToOutgoingContext(ctx, targetKey, c.Target, methodKey, method)
	return c.Via.NewStream(ctx, desc, "/"+service+"/"+streamName, opts...)
}

// Invoke implements grpc.ClientConnInterface.
func (c relayConn) Invoke(ctx context.Context, method string, request, response any, opts ...grpc.CallOption) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := c.NewStream(ctx, &grpc.StreamDesc{}, method, opts...)
	if err != nil {
		return err
	}
	if err := s.SendMsg(request); err != nil && !errors.Is(err, io.EOF) { // After io.EOF, RecvMsg has the reason.
		return err
	}
	return s.RecvMsg(response)
}
