package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// unaryErrors translates the statuses of unary requests into *errdefs.Error.
func unaryErrors(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	var to peer.Peer // filled in once the request has a connection
	err := invoke(errdefs.AskForWhole(ctx), method, req, reply, cc, append(opts, grpc.Peer(&to))...)
	if status.Code(err) == codes.Internal {
		if refused := refusal(req); refused != nil {
			return refused
		}
	}
	return fromStatus(err != nil && to.Addr != nil && runsOnce(method), err)
}

// streamErrors is unaryErrors for streams.
func streamErrors(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := open(errdefs.AskForWhole(ctx), desc, cc, method, opts...)
	if err != nil {
		return nil, fromStatus(notSent, err)
	}
	return &clientStream{ClientStream: s, runs: runsOnce(method)}, nil
}

// runsOnce reports whether a request that was sent counts as "may have run" when its connection breaks.
func runsOnce(method string) bool {
	return policy.Of(method).GetRepeat() == snakepitv1.OperationPolicy_REPEAT_UNLESS_SENT
}

type clientStream struct {
	grpc.ClientStream

	runs bool // it carries a call of a tool
}

func (s *clientStream) RecvMsg(m any) error { return fromStatus(s.runs, s.ClientStream.RecvMsg(m)) }

func (s *clientStream) SendMsg(m any) error {
	err := s.ClientStream.SendMsg(m)
	if status.Code(err) == codes.Internal {
		if refused := refusal(m); refused != nil {
			return refused
		}
	}
	return fromStatus(notSent, err)
}

// The values for the parameter sent of fromStatus.
const (
	wasSent = true
	notSent = false
)

// fromStatus returns the host's own error. If there is none, because the connection
// broke or the context ended, then a call that was sent may have run.
func fromStatus(sent bool, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	out := errdefs.FromStatus(err)
	var e *errdefs.Error
	if !errors.As(out, &e) || !isLocal(e) {
		return out
	}
	if e.Reason == errdefs.HostUnreachable {
		e.Hint = unreachableHint(sent, e.Message)
	}
	e.MayHaveRun = sent
	return e
}

func unreachableHint(sent bool, message string) string {
	switch {
	case strings.Contains(message, "permission denied"):
		return "this user can't open the socket: the host's knobs socket, socket_group and socket_mode say who can"
	case sent:
		return "the connection broke during the call, as when the host stops, is upgraded or crashes; `snakepit status` tells whether it runs"
	default:
		return "is the host running? `snakepit status` tells"
	}
}

// isLocal reports whether an error was made on this side. The host's own errors have
// another reason, say where they come from, or name a time to wait.
func isLocal(e *errdefs.Error) bool {
	mine := []errdefs.Reason{errdefs.HostUnreachable, errdefs.Deadline, errdefs.Cancelled}
	return slices.Contains(mine, e.Reason) && e.Where == (errdefs.Where{}) && e.RetryAfter <= calls.MaxLeavingWait
}
