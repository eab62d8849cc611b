package client

import (
	"context"
	"errors"
	"io"
	"sync"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxBatchCalls is how many calls of one stream may be unanswered.
const maxBatchCalls = 1024

// batch is one stream of calls. Those that are opened while it writes go in its next message.
type batch struct {
	stream  snakepitv1.Batch_CallsClient
	wake    chan struct{}                      // capacity 1: write has something to do
	explain func(context.Context, error) error // tells a call that Close has ended it

	mu      sync.Mutex // guards the fields below
	retired bool       // it takes no more calls
	last    uint64     // the number of the newest call
	unsent  [][]byte   // the newest calls
	cancels []uint64
	open    map[uint64]chan answer

	direct     *direct.Conn // nil: it has none
	directBusy bool
}

type answer struct {
	result []byte
	err    error
}

func newBatch(stream snakepitv1.Batch_CallsClient, closed <-chan struct{}) *batch {
	return &batch{stream: stream, explain: closableConn{closed: closed}.explain, wake: make(chan struct{}, 1), open: map[uint64]chan answer{}}
}

// call is Host.Call, or fails with errNotBatched. b may be nil.
func (b *batch) call(ctx context.Context, req *snakepitv1.HostCallRequest) ([]byte, error) {
	if b == nil {
		return nil, errNotBatched
	}
	encoded, err := proto.Marshal(req)
	if err != nil || len(encoded) > direct.MaxCall { // its own request says what is wrong
		return nil, errNotBatched
	}
	if conn := b.takeDirect(); conn != nil {
		return b.callDirect(ctx, conn, encoded)
	}
	number, answered := b.add(encoded)
	if answered == nil {
		return nil, errNotBatched
	}
	select {
	case a := <-answered:
		return a.result, a.err
	case <-ctx.Done():
		b.change(func() { b.cancels = append(b.cancels, number) })
		return nil, fromStatus(true, status.FromContextError(ctx.Err()).Err())
	}
}

func (b *batch) add(encoded []byte) (number uint64, answered chan answer) {
	b.change(func() {
		if !b.retired && len(b.open) < maxBatchCalls {
			b.last++
			number, answered = b.last, make(chan answer, 1)
			b.open[number], b.unsent = answered, append(b.unsent, encoded)
		}
	})
	return number, answered
}

// change runs f under the mutex, and wakes write.
func (b *batch) change(f func()) {
	b.mu.Lock()
	f()
	b.mu.Unlock()
	b.wakeWriter()
}

func (b *batch) wakeWriter() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

func (b *batch) retire() { b.change(func() { b.retired = true }) }

// run returns when the stream has ended, and all of its calls.
func (b *batch) run() {
	var writing sync.WaitGroup
	writing.Go(b.write)
	b.fail(b.read())
	b.closeDirect()
	writing.Wait()
}

func (b *batch) write() {
	for range b.wake {
		b.mu.Lock()
		req, done := &snakepitv1.CallsRequest{Calls: b.unsent, Cancels: b.cancels}, b.retired && len(b.open) == 0 && !b.directBusy
		b.unsent, b.cancels = nil, nil
		b.mu.Unlock()
		if done {
			_ = b.stream.CloseSend() // read learns of any error
			return
		}
		if len(req.GetCalls())+len(req.GetCancels()) > 0 && b.stream.Send(req) != nil {
			return
		}
	}
}

func (b *batch) read() error {
	for {
		m, err := b.stream.Recv()
		if err != nil {
			return err
		}
		b.mu.Lock()
		answered, retired := b.open[m.GetCall()], b.retired
		delete(b.open, m.GetCall())
		b.mu.Unlock()
		if retired || m.GetDraining() {
			b.retire() // write ends the stream after the last answer
		}
		switch {
		case answered == nil:
		case m.GetError() != nil:
			answered <- answer{err: errdefs.FromProto(m.GetError())}
		default:
			answered <- answer{result: m.GetPayload()}
		}
	}
}

// fail ends the open calls of a stream that has ended. Those that were sent may have run.
func (b *batch) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = errdefs.New(errdefs.Protocol, "the host ended the stream without a result")
	}
	var open map[uint64]chan answer
	var sent uint64
	b.change(func() {
		open, sent = b.open, b.last-uint64(len(b.unsent))
		b.retired, b.open, b.unsent = true, nil, nil
	})
	for number, answered := range open {
		if number > sent {
			answered <- answer{err: errNotBatched}
			continue
		}
		own := *errdefs.Of(err)
		own.MayHaveRun = true
		answered <- answer{err: &own}
	}
}
