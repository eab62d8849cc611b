package rpc

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/peer"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// cancelWait is how long a stream stays open for its cancel to reach the other node.
const cancelWait = 200 * time.Millisecond

// readsByID reports whether a request may read a call that outlives its caller's connection.
func readsByID(r driver.Request) bool { return calls.OpOf(&r) != calls.Run }

// watchClient lets the engine tell whether a client has cancelled a request, or has lost its connection.
func watchClient(ctx context.Context, r driver.Request) (_ context.Context, release func()) {
	if !readsByID(r) {
		return ctx, func() {}
	}
	conn := callerloss.ConnOf(ctx) // that of a mux, or of the HTTP listener
	if p, ok := peer.FromContext(ctx); ok && conn == nil {
		from, _ := p.Addr.(clientAddr)
		conn = from.loss
	}
	return conn.Watch(ctx)
}

// watchForwarder returns the context of a forwarded call whose sender announces a cancel. Any other end
// of the stream says that the sender, or its own caller, is lost.
func (s *PeerServer) watchForwarder(ss peerStream) context.Context {
	ctx, cancel := context.WithCancel(ss.Context())
	var cancelled atomic.Bool
	s.readers.Go(func() {
		defer cancel()
		m, _ := ss.Recv() // an error is the stream's end
		cancelled.Store(m.GetCancel())
	})
	return callerloss.With(ctx, func() bool { return !cancelled.Load() })
}

// announceCancel gives a run a stream that outlives its caller's context by a moment, so that a cancel
// can still be sent.
//
//nolint:contextcheck // the run's own context is within caller
func (r *remoteRun) announceCancel(caller context.Context) {
	r.announces = true
	ctx, release := context.WithoutCancel(caller), func() {}
	if deadline, ok := caller.Deadline(); ok {
		ctx, release = context.WithDeadline(ctx, deadline)
	}
	ctx, cancel := context.WithCancel(ctx)
	r.streamCtx = ctx
	closeStream := func() {
		cancel()
		release()
	}
	context.AfterFunc(r.ctx, func() {
		cause := context.Cause(r.ctx)
		if errors.Is(cause, errEnded) || !r.isSent.Load() || callerloss.IsLost(caller) || !callerloss.IsCancel(cause) {
			closeStream()
			return
		}
		time.AfterFunc(cancelWait, closeStream)
		_ = r.stream.Send(&snakepitv1.PeerOpenRequest{Cancel: true}) // without it the call only goes on
	})
}
