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

// maxBatchCalls is how many calls of one stream may be unanswered.
const maxBatchCalls = 1024

// batchServer implements snakepit.v1.Batch.
type batchServer struct {
	snakepitv1.UnimplementedBatchServer

	api *api
}

// batch is one stream of calls.
type batch struct {
	api     *api
	stream  snakepitv1.Batch_CallsServer
	last    uint64      // the number of the newest call
	idle    chan func() // takes a call if a goroutine waits for one: that has its stack already
	sending sync.Mutex  // held while the stream is written
	calls   sync.WaitGroup

	endDirect context.CancelFunc // ends the direct connection, and its call

	mu      sync.Mutex // guards cancels
	cancels map[uint64]context.CancelFunc
}

// Calls implements snakepitv1.BatchServer.
func (s batchServer) Calls(stream snakepitv1.Batch_CallsServer) error {
	b := &batch{api: s.api, stream: stream, endDirect: func() {}, idle: make(chan func()), cancels: map[uint64]context.CancelFunc{}}
	defer b.calls.Wait()
	defer close(b.idle)
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	if err := stream.Send(&snakepitv1.CallsResponse{Ticket: b.offerDirect(ctx)}); err != nil {
		return err
	}
	b.calls.Go(func() { b.announceDrain(ctx) })
	for {
		req, err := stream.Recv()
		if err == nil {
			err = b.take(ctx, req)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (b *batch) announceDrain(ctx context.Context) {
	select {
	case <-b.api.draining:
		b.send(&snakepitv1.CallsResponse{Draining: true})
	case <-ctx.Done():
	}
}

func (b *batch) take(ctx context.Context, req *snakepitv1.CallsRequest) error {
	for _, encoded := range req.GetCalls() {
		if err := b.start(ctx, encoded); err != nil {
			return err
		}
	}
	for _, number := range req.GetCancels() {
		if number == direct.CallNumber {
			b.endDirect()
		}
		b.mu.Lock()
		cancel := b.cancels[number]
		b.mu.Unlock()
		if cancel != nil {
			cancel()
		}
	}
	return nil
}

func (b *batch) start(ctx context.Context, encoded []byte) error {
	b.last++
	number := b.last
	ctx, cancel := context.WithCancel(ctx)
	b.mu.Lock()
	b.cancels[number] = cancel
	open := len(b.cancels)
	b.mu.Unlock()
	if open > maxBatchCalls {
		return errdefs.New(errdefs.Protocol, "more than %d calls of one stream are unanswered", maxBatchCalls)
	}
	run := func() {
		defer cancel()
		result, err := b.call(ctx, encoded)
		b.send(&snakepitv1.CallsResponse{Call: number, Payload: result.GetPayload(), Error: errdefs.ToProto(errdefs.FromStatus(err))})
	}
	select {
	case b.idle <- run:
	default:
		b.calls.Go(func() {
			for next := run; next != nil; next = <-b.idle {
				next()
			}
		})
	}
	return nil
}

// call fails with the status that Host.Call would have.
func (b *batch) call(ctx context.Context, encoded []byte) (_ *snakepitv1.HostCallResponse, err error) {
	defer func() { err = b.api.outcome(ctx, snakepitv1.Batch_Calls_FullMethodName, recover(), err) }()
	var req snakepitv1.HostCallRequest
	if err := proto.Unmarshal(encoded, &req); err != nil {
		return nil, errdefs.Wrap(errdefs.Protocol, err, "a call that can't be decoded")
	}
	return b.api.Call(ctx, &req)
}

// send counts a call as answered when it's its turn to write. So the answers that a client
// doesn't read are bounded too.
func (b *batch) send(answer *snakepitv1.CallsResponse) {
	b.sending.Lock()
	defer b.sending.Unlock()
	b.mu.Lock()
	delete(b.cancels, answer.GetCall())
	b.mu.Unlock()
	_ = b.stream.Send(answer) // the stream has ended, and Recv says why
}
