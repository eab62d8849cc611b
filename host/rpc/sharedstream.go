package rpc

import (
	"context"
	"errors"
	"io"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxSharedCalls is how many calls of one stream may be unanswered.
const maxSharedCalls = 1024

// sharedStreams implements snakepit.v1.Batch, by which the small calls of release e02d026's clients share
// a stream. It has nothing to do with the batches of a tool.
type sharedStreams struct {
	snakepitv1.UnimplementedBatchServer

	api *api
}

// sharedStream is one stream of calls.
type sharedStream struct {
	api     *api
	stream  snakepitv1.Batch_CallsServer
	last    uint64      // the number of the newest call
	idle    chan func() // hands a call to a waiting goroutine, whose stack has already grown
	sending sync.Mutex  // held while the stream is written
	calls   sync.WaitGroup

	endDirect context.CancelFunc // ends the direct connection, and its call

	mu      sync.Mutex // guards cancels
	cancels map[uint64]context.CancelFunc
}

// Calls implements snakepitv1.BatchServer.
func (server sharedStreams) Calls(stream snakepitv1.Batch_CallsServer) error {
	s := &sharedStream{api: server.api, stream: stream, endDirect: func() {}, idle: make(chan func()), cancels: map[uint64]context.CancelFunc{}}
	defer s.calls.Wait()
	defer close(s.idle)
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	if err := stream.Send(&snakepitv1.CallsResponse{Ticket: s.offerDirect(ctx)}); err != nil {
		return err
	}
	s.calls.Go(func() { s.announceDrain(ctx) })
	for {
		req, err := stream.Recv()
		if err == nil {
			err = s.take(ctx, req)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (s *sharedStream) announceDrain(ctx context.Context) {
	select {
	case <-s.api.draining:
		s.send(&snakepitv1.CallsResponse{Draining: true})
	case <-ctx.Done():
	}
}

func (s *sharedStream) take(ctx context.Context, req *snakepitv1.CallsRequest) error {
	for _, encoded := range req.GetCalls() {
		if err := s.start(ctx, encoded); err != nil {
			return err
		}
	}
	for _, number := range req.GetCancels() {
		if number == direct.CallNumber {
			s.endDirect()
		}
		s.mu.Lock()
		cancel := s.cancels[number]
		s.mu.Unlock()
		if cancel != nil {
			cancel()
		}
	}
	return nil
}

func (s *sharedStream) start(ctx context.Context, encoded []byte) error {
	s.last++
	number := s.last
	ctx, cancel := context.WithCancel(ctx)
	s.mu.Lock()
	s.cancels[number] = cancel
	open := len(s.cancels)
	s.mu.Unlock()
	if open > maxSharedCalls {
		return errdefs.New(errdefs.Protocol, "more than %d calls of one stream are unanswered", maxSharedCalls)
	}
	run := func() {
		defer cancel()
		result, err := s.call(ctx, encoded)
		s.send(&snakepitv1.CallsResponse{Call: number, Payload: result.GetPayload(), Error: errdefs.ToProto(errdefs.FromStatus(err))})
	}
	select {
	case s.idle <- run:
	default:
		s.calls.Go(func() {
			for next := run; next != nil; next = <-s.idle {
				next()
			}
		})
	}
	return nil
}

// call decodes and runs one call. It fails with the same status as Host.Call would.
func (s *sharedStream) call(ctx context.Context, encoded []byte) (_ *snakepitv1.HostCallResponse, err error) {
	defer func() { err = s.api.outcome(ctx, snakepitv1.Batch_Calls_FullMethodName, recover(), err) }()
	var req snakepitv1.HostCallRequest
	if err := proto.Unmarshal(encoded, &req); err != nil {
		return nil, errdefs.Wrap(errdefs.Protocol, err, "a call that can't be decoded")
	}
	return s.api.Call(ctx, &req)
}

// send counts a call as answered when it's its turn to write. So the answers that a client
// doesn't read are bounded too.
func (s *sharedStream) send(answer *snakepitv1.CallsResponse) {
	s.sending.Lock()
	defer s.sending.Unlock()
	s.mu.Lock()
	delete(s.cancels, answer.GetCall())
	s.mu.Unlock()
	_ = s.stream.Send(answer) // the stream has ended, and Recv says why
}
