package rpc

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Call implements snakepitv1.HostServer.
func (a *api) Call(ctx context.Context, req *snakepitv1.HostCallRequest) (*snakepitv1.HostCallResponse, error) {
	call, m, err := a.call(ctx, req, unaryDoor{setHeader: func(md metadata.MD) error { return grpc.SetHeader(ctx, md) }})
	if err != nil {
		return nil, err
	}
	return &snakepitv1.HostCallResponse{Payload: m.Payload, CallId: call.ID(), Worker: string(call.Worker())}, nil
}

// unaryDoor is what a unary call needs of the way that it came.
type unaryDoor struct {
	setHeader func(metadata.MD) error
	inPlace   bool // the door calls the result's Release, which it may also get along with an error
}

// call runs a unary call, and returns its result in the client's encoding.
func (a *api) call(ctx context.Context, req *snakepitv1.HostCallRequest, door unaryDoor) (_ *host.Call, m driver.Message, _ error) {
	codec, err := codecFor(req.GetInvocation().GetContentType())
	if err != nil {
		return nil, m, err
	}
	r, err := a.requestOf(ctx, req.GetInvocation(), req.GetPayload(), codec)
	if err != nil {
		return nil, m, err
	}
	r.Awaited, r.InPlace = true, door.inPlace
	ctx, release := watchClient(ctx, r)
	defer release()
	ctx, cancel := bounded(ctx, req.GetInvocation())
	defer cancel()
	call, err := a.engine.Open(a.nesting.within(ctx, req.GetInvocation().GetParent()), r)
	a.setOwnerHeader(r.Session, door.setHeader)
	if err != nil {
		return nil, m, err
	}
	defer call.Close()
	m, err = calls.ReadResult(ctx, call, nil) // a unary call has no place for progress reports
	if err == nil {
		m.Payload, err = codec.out(m.Payload)
	}
	return call, m, err
}

// bounded gives the context of a call. A client that names the call's timeout keeps its
// request open for longer, since gRPC drops the answer of a request that's past its own
// deadline.
func bounded(ctx context.Context, inv *snakepitv1.Invocation) (context.Context, context.CancelFunc) {
	us := inv.GetTimeoutUs()
	if us == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, time.Duration(min(us, maxTimeout))*time.Microsecond) //nolint:gosec // bounded
}

// maxTimeout is a hundred years in microseconds.
const maxTimeout = 100 * 365 * 24 * 3600 * 1_000_000

// ownerHeader names the node that a client should send a session's calls to.
const ownerHeader = "snakepit-owner"

// setOwnerHeader adds ownerHeader to an answer if another node owns the session.
func (a *api) setOwnerHeader(id driver.SessionID, set func(metadata.MD) error) {
	if a.cfg.Owner == nil || id == "" {
		return
	}
	if address := a.cfg.Owner(id); address != "" {
		_ = set(metadata.Pairs(ownerHeader, address)) // only a hint, which the next answer repeats
	}
}

type hostStream = grpc.BidiStreamingServer[snakepitv1.HostStreamRequest, snakepitv1.HostStreamResponse]

// Stream implements snakepitv1.HostServer. The client's reading paces the tool: a
// message is taken from the tool only when the one before has been handed to gRPC,
// whose window is bounded.
func (a *api) Stream(ss hostStream) error {
	first, err := ss.Recv()
	if err != nil {
		return err
	}
	open := first.GetOpen()
	if open == nil {
		return errdefs.New(errdefs.Protocol, "the first message of a stream must open a call")
	}
	if !open.GetInput() {
		defer a.awaitHalfClose(ss)
	}
	codec, err := codecFor(open.GetInvocation().GetContentType())
	if err != nil {
		return err
	}
	r, err := a.requestOf(ss.Context(), open.GetInvocation(), open.GetPayload(), codec)
	if err != nil {
		return err
	}
	if !r.Resumable {
		a.plainStreams.Add(1)
		defer a.plainStreams.Add(-1)
	}
	r.Stream = !open.GetGather()
	r.Input = open.GetInput()
	ctx, release := watchClient(ss.Context(), r)
	defer release()
	ctx, cancel := bounded(ctx, open.GetInvocation())
	defer cancel()
	call, err := a.engine.Open(a.nesting.within(ctx, open.GetInvocation().GetParent()), r)
	a.setOwnerHeader(r.Session, ss.SetHeader)
	if err != nil {
		return err
	}
	return a.relay(ss, call, codec, r)
}

// relay passes messages both ways until the call ends.
func (a *api) relay(ss hostStream, call *host.Call, codec codec, r driver.Request) error {
	var inputErr inputFailure
	if r.Input {
		a.readers.Go(func() { relayInput(ss, call, codec, &inputErr) })
	}
	defer call.Close()
	err := calls.ReadEach(ss.Context(), call, func(m driver.Message) error {
		resp, err := responseOf(m, codec)
		if err != nil {
			return err
		}
		if r.Named || r.ResumedNamed {
			resp.Run = call.Place().Run
		}
		return ss.Send(resp)
	})
	return inputErr.replace(err)
}

// relayInput passes the client's chunks to the tool.
func relayInput(ss hostStream, call *host.Call, codec codec, failure *inputFailure) {
	for {
		req, err := ss.Recv()
		if errors.Is(err, io.EOF) {
			_ = call.CloseSend() // fails only when the call has ended
			return
		}
		var chunk []byte
		if err == nil {
			chunk, err = codec.in(req.GetChunk())
		}
		if err != nil { // the client is gone, or its chunk is too large or malformed
			if ss.Context().Err() == nil {
				failure.set(err)
			}
			call.Close()
			return
		}
		if call.Send(ss.Context(), chunk) != nil {
			return // the call has ended; Recv tells why
		}
	}
}

// inputFailure is the error of a client's chunks. It replaces the call's error, which
// says only that the call was cancelled.
type inputFailure struct {
	mu  sync.Mutex // guards err
	err error
}

func (f *inputFailure) set(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

// replace returns the error of the chunks instead of err, if there are both.
func (f *inputFailure) replace(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && f.err != nil {
		return f.err
	}
	return err
}

// CloseSession implements snakepitv1.HostServer.
func (a *api) CloseSession(ctx context.Context, req *snakepitv1.CloseSessionRequest) (*snakepitv1.CloseSessionResponse, error) {
	end := a.engine.CloseSession
	if req.GetTerminate() {
		end = a.engine.TerminateSession
	}
	if err := access.Of(ctx).CheckReach(req.GetSession()); err != nil {
		return nil, err
	}
	id := driver.SessionID(access.Of(ctx).Own(req.GetSession()))
	if err := end(a.nesting.within(ctx, req.GetParent()), id); err != nil {
		return nil, err
	}
	return &snakepitv1.CloseSessionResponse{}, nil
}
