package client

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// dialDirect gives the stream its direct connection. Without one all calls take the stream.
func (b *batch) dialDirect(ctx context.Context, socket string, ticket []byte) {
	ctx, cancel := context.WithTimeout(ctx, batchLife)
	defer cancel()
	conn, err := direct.Dial(ctx, socket, ticket)
	if err != nil {
		return // the host is full, or its heir has accepted the connection
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.direct = conn
}

// takeDirect returns the direct connection until releaseDirect; nil: there is none, or it has a call.
func (b *batch) takeDirect() *direct.Conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.retired || b.directBusy || b.direct == nil {
		return nil
	}
	b.directBusy = true
	return b.direct
}

// releaseDirect wakes write only if that has something to do.
func (b *batch) releaseDirect(usable bool) {
	b.mu.Lock()
	b.directBusy = false
	if !usable {
		b.direct, b.cancels = nil, append(b.cancels, direct.CallNumber)
	}
	wake := b.retired || !usable
	b.mu.Unlock()
	if wake {
		b.wakeWriter()
	}
}

// closeDirect ends a call that still waits on the direct connection of a stream that has ended.
func (b *batch) closeDirect() {
	b.mu.Lock()
	conn := b.direct
	b.mu.Unlock()
	if conn != nil {
		_ = conn.Close() // the call says so
	}
}

// callDirect is call on a connection from takeDirect.
func (b *batch) callDirect(ctx context.Context, conn *direct.Conn, encoded []byte) ([]byte, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // ends the wait for the answer
	var m snakepitv1.CallsResponse
	err := conn.SendEncoded(encoded)
	sent := err == nil
	if sent {
		if encoded, err = conn.Receive(maxMessage); err == nil {
			err = proto.Unmarshal(encoded, &m)
		}
	}
	if b.releaseDirect(stop() && err == nil); err != nil {
		_ = conn.Close() // err says why
	}
	switch {
	case !sent:
		return nil, errNotBatched
	case err != nil && ctx.Err() != nil:
		return nil, fromStatus(true, status.FromContextError(ctx.Err()).Err())
	case err != nil:
		return nil, b.explain(ctx, fromStatus(true, status.Errorf(codes.Unavailable, "the connection broke: %v", err)))
	case m.GetError() != nil:
		return nil, errdefs.FromProto(m.GetError())
	}
	return m.GetPayload(), nil
}
