package rpc

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// remoteRun is a call that runs on another node: a [driver.Running] over a stream. It has
// no goroutine. Messages that aren't read wait in the stream's window, which then
// blocks the tool.
type remoteRun struct {
	node   string
	ctx    context.Context //nolint:containedctx // it's the stream's, which has one as well
	stop   context.CancelCauseFunc
	stream grpc.BidiStreamingClient[snakepitv1.PeerOpenRequest, snakepitv1.PeerOpenResponse]

	streamCtx context.Context //nolint:containedctx // it's ctx, unless the run announces its cancel
	announces bool
	isSent    atomic.Bool // open has sent the whole call

	done chan struct{}
	once sync.Once // for done

	mu    sync.Mutex // guards cause
	cause error      // what Cancel was given; nil before Cancel
}

var _ driver.Running = (*remoteRun)(nil)

// errEnded is the cause with which a run closes its stream after the call's end.
var errEnded = errdefs.New(errdefs.Cancelled, "the call has ended")

func newRemoteRun(ctx context.Context, node string) *remoteRun {
	r := &remoteRun{node: node, done: make(chan struct{})}
	r.ctx, r.stop = context.WithCancelCause(ctx)
	r.streamCtx = r.ctx
	return r
}

// open sends the call and waits until it has started, or was refused.
func (r *remoteRun) open(f driver.Forwarded) (driver.Place, error) {
	sent := false // the last part was sent; without it the node can't run the call
	next := &snakepitv1.PeerOpenRequest{Call: peerCallOf(f)}
	next.Call.AnnouncesCancel = r.announces
	err := split(f.Payload, func(part []byte, more bool) error {
		next.Payload, next.More = part, more
		sent = !more
		err := r.stream.Send(next)
		next = &snakepitv1.PeerOpenRequest{}
		return err
	})
	r.isSent.Store(err == nil)
	if err == nil && !f.Input && !r.announces {
		err = r.stream.CloseSend()
	}
	if err != nil && !errors.Is(err, io.EOF) { // EOF: the node refused it, and Recv returns the reason
		return driver.Place{}, peerError(r.ctx, r.node, err, sent)
	}
	first, err := r.stream.Recv()
	if err != nil {
		return driver.Place{}, peerError(r.ctx, r.node, err, sent)
	}
	if first.GetOpened() == nil {
		return driver.Place{}, r.unexpectedAnswer()
	}
	return placeOf(first.GetOpened()), nil
}

func (r *remoteRun) unexpectedAnswer() error {
	e := errdefs.New(errdefs.Protocol, "node %s answered a call with something else", r.node)
	e.MayHaveRun = true
	return e
}

// Recv implements [driver.Running]. If ctx ends before the call does, it cancels the
// call.
func (r *remoteRun) Recv(ctx context.Context) (driver.Message, error) {
	if err := r.cancelled(); err != nil {
		return driver.Message{}, err
	}
	defer context.AfterFunc(ctx, func() { r.stop(context.Cause(ctx)) })()
	m, err := r.next()
	if err == nil && !m.Last {
		return m, nil
	}
	err = r.recvError(ctx, err)
	r.end(errEnded) // must come last, because it ends a context that recvError reads
	return m, err
}

// recvError is the reason for an error of Recv; nil stays nil.
func (r *remoteRun) recvError(ctx context.Context, err error) error {
	switch own := r.cancelled(); {
	case err == nil:
		return nil
	case own != nil:
		return own
	case ctx.Err() != nil && remoteError(err) == nil:
		return context.Cause(ctx)
	}
	return peerError(r.ctx, r.node, err, mayHaveRun) //nolint:contextcheck // the run's own is within ctx
}

// next receives one message with its whole payload.
func (r *remoteRun) next() (driver.Message, error) {
	first, err := r.stream.Recv()
	if err != nil {
		return driver.Message{}, err
	}
	if p := first.GetProgress(); p != nil {
		return driver.Message{Progress: &driver.Progress{Done: p.GetDone(), Total: p.GetTotal(), Message: p.GetMessage()}}, nil
	}
	payload, err := join(first, r.stream.Recv)
	if err != nil {
		return driver.Message{}, err
	}
	switch {
	case first.GetResult() != nil:
		return driver.Message{Payload: payload, Last: true}, nil
	case first.GetChunk() != nil:
		return driver.Message{Payload: payload}, nil
	}
	return driver.Message{}, r.unexpectedAnswer()
}

// Send implements [driver.Running]. If ctx ends before the whole chunk is sent, it
// cancels the call: the tool couldn't use half a chunk.
func (r *remoteRun) Send(ctx context.Context, payload []byte) error {
	defer context.AfterFunc(ctx, func() { r.stop(context.Cause(ctx)) })()
	err := split(payload, func(part []byte, more bool) error {
		return r.stream.Send(&snakepitv1.PeerOpenRequest{Payload: part, More: more})
	})
	switch own := r.cancelled(); {
	case err == nil:
		return nil
	case errors.Is(err, io.EOF) && ctx.Err() == nil && own == nil:
		return err // the call has ended, and Recv returns its result
	case own != nil:
		return own
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return peerError(r.ctx, r.node, err, mayHaveRun) //nolint:contextcheck // the run's own is within ctx
}

// CloseSend implements [driver.Running].
func (r *remoteRun) CloseSend() error { return r.stream.CloseSend() }

// Cancel implements [driver.Running]. The other node notices the end of the stream and
// cancels its call.
func (r *remoteRun) Cancel(cause error) {
	if cause == nil {
		cause = errdefs.New(errdefs.Cancelled, "the caller cancelled the call")
	}
	select {
	case <-r.done:
		return // it has ended by itself
	default:
	}
	r.mu.Lock()
	if r.cause == nil {
		r.cause = cause
	}
	r.mu.Unlock()
	r.end(cause)
}

// Done implements [driver.Running]. It's closed once the caller has the call's end: a
// remote call occupies nothing on this node after that.
func (r *remoteRun) Done() <-chan struct{} { return r.done }

func (r *remoteRun) cancelled() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cause
}

// end closes the stream.
func (r *remoteRun) end(cause error) {
	r.once.Do(func() { close(r.done) })
	r.stop(cause)
}
