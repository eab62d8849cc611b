package rpc

import (
	"context"
	"net"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// offerDirect returns the ticket for the stream's direct connection, or nil if the client isn't on a
// Unix socket or descriptors are scarce. The connection is served until ctx ends, with the stream's rights.
func (s *sharedStream) offerDirect(ctx context.Context) []byte {
	if c := clientOf(ctx); c == nil || !c.isUnix() {
		return nil
	}
	ctx, s.endDirect = context.WithCancel(ctx)
	ticket, await := s.api.offerSocket(ctx)
	if ticket != nil {
		s.calls.Go(func() {
			defer s.endDirect() // tells the client that the connection is no longer served
			if socket := await(); socket != nil {
				s.serveDirect(ctx, socket, ticket)
			}
		})
	}
	return ticket
}

func (s *sharedStream) serveDirect(ctx context.Context, socket net.Conn, ticket []byte) {
	conn, err := direct.Accept(socket, ticket)
	if err != nil {
		return
	}
	for {
		encoded, err := conn.Receive(direct.MaxCall)
		if err != nil {
			return
		}
		result, failure := s.call(ctx, encoded)
		if ctx.Err() != nil {
			return // the call was cut off with its stream, which isn't the call's own error
		}
		answer := &snakepitv1.CallsResponse{Payload: result.GetPayload(), Error: errdefs.ToProto(errdefs.FromStatus(failure))}
		if err := conn.Send(answer); err != nil {
			return
		}
	}
}
