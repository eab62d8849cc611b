package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/host/internal/doors/mux"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// muxed sends the calls of one connection over its mux, and all other requests by gRPC. Its methods are
// the connection's interceptors, so the rest of the client doesn't know which way a call takes.
type muxed struct {
	dialer *mux.Dialer // nil: the host's HTTP listener serves no mux
}

// morePayload is an option of Host.Call, with further parts of its payload.
type morePayload struct {
	grpc.EmptyCallOption

	parts [][]byte
}

// takes reports whether a call may take the mux. gRPC headers are for something on the way to the
// host, which would see none of them.
func (m muxed) takes(ctx context.Context) bool {
	_, hasHeaders := metadata.FromOutgoingContext(ctx)
	return m.dialer != nil && !hasHeaders
}

func (m muxed) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	call, isCall := req.(*snakepitv1.HostCallRequest)
	if !isCall {
		return unaryErrors(ctx, method, req, reply, cc, invoke, opts...)
	}
	more, _ := optionOf[morePayload](opts)
	if m.takes(ctx) {
		answer, err := m.dialer.Call(ctx, cc, req, more.parts, reply)
		if header, ok := optionOf[grpc.HeaderCallOption](opts); ok {
			*header.HeaderAddr = answer.Header
		}
		if status.Code(err) == codes.Internal && !answer.Sent {
			return cmp.Or(refusal(req), fromStatus(notSent, err))
		}
		if !errors.Is(err, mux.ErrNotSent) {
			return fromStatus(answer.Sent, err)
		}
	}
	if len(more.parts) > 0 {
		req = &snakepitv1.HostCallRequest{Invocation: call.GetInvocation(), Payload: join(call.GetPayload(), more.parts)}
	}
	return unaryErrors(ctx, method, req, reply, cc, invoke, opts...)
}

func (m muxed) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if method == snakepitv1.Mux_Open_FullMethodName {
		return open(ctx, desc, cc, method, opts...)
	}
	if method == snakepitv1.Host_Stream_FullMethodName && m.takes(ctx) {
		if s := m.dialer.NewStream(ctx, cc, mux.HostStream); s != nil {
			return &clientStream{ClientStream: s, runs: true}, nil
		}
	}
	return streamErrors(ctx, desc, cc, method, open, opts...)
}

func optionOf[T grpc.CallOption](opts []grpc.CallOption) (found T, ok bool) {
	for _, o := range opts {
		if found, ok = o.(T); ok {
			break
		}
	}
	return found, ok
}

func join(first []byte, more [][]byte) []byte {
	if len(more) == 0 {
		return first
	}
	return bytes.Join(append([][]byte{first}, more...), nil)
}

// goMux runs a mux in a goroutine that Close waits for. It reports false after Close.
func (c *Client) goMux(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx().Err() != nil {
		return false
	}
	c.muxes.Go(f)
	return true
}
