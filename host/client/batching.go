package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// batchLife is for how long a stream takes calls. A host counts a client with a stream as
	// busy, and can't ask it to make room for another.
	batchLife = 500 * time.Millisecond
	// busyCalls small calls within batchLife open a stream.
	busyCalls = 32
	// maxBatchPayload is the size above which a message would hold up the others of its stream.
	maxBatchPayload = 64 << 10
	// batchPause is for how long no stream is opened after a larger result, or a refusal.
	batchPause = 10 * time.Second
)

// errNotBatched says that a call wasn't sent, and needs a request of its own.
var errNotBatched = errors.New("no stream takes the call")

// batching decides when small calls share a stream, on which a call costs less than a request.
// No call waits for a stream: one is used from the moment that the host has accepted it.
type batching struct {
	current atomic.Pointer[batch] // nil: there is none

	mu    sync.Mutex // guards the fields below
	since time.Time  // when the count began; in the future during a pause
	count int        // of calls that no stream took
}

// unary makes a call without input and progress. With several nodes each call chooses its own,
// and so has its own request.
func (c *Client) unary(ctx context.Context, req *snakepitv1.HostCallRequest) ([]byte, error) {
	_, hasHeaders := metadata.FromOutgoingContext(ctx)
	if len(req.GetPayload()) > maxBatchPayload || c.nodes.Load() != nil || hasHeaders {
		return c.request(ctx, req)
	}
	result, err := c.batching.current.Load().call(ctx, req)
	if errors.Is(err, errNotBatched) {
		if c.batching.noteCall() {
			c.startBatch()
		}
		result, err = c.request(ctx, req)
	}
	if len(result) > maxBatchPayload {
		c.batching.pause()
	}
	return result, err
}

func (c *Client) request(ctx context.Context, req *snakepitv1.HostCallRequest) ([]byte, error) {
	r, err := c.api.Call(ctx, req)
	return r.GetPayload(), err
}

// noteCall counts a call that no stream took, and reports whether one is to be opened.
func (b *batching) noteCall() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch age := time.Since(b.since); {
	case age < 0:
		return false
	case age > batchLife:
		b.since, b.count = time.Now(), 0
	}
	b.count++
	return b.count == busyCalls
}

func (b *batching) pause() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current.Store(nil)
	b.since, b.count = time.Now().Add(batchPause), 0
}

func (c *Client) startBatch() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx().Err() == nil {
		c.serving.Go(c.runBatch)
	}
}

// runBatch owns one stream. Close ends it by closing the connection, as it ends requests.
func (c *Client) runBatch() {
	ctx, end := context.WithCancel(context.WithoutCancel(c.ctx()))
	defer end()
	late := time.AfterFunc(batchPause, end)
	var first *snakepitv1.CallsResponse
	stream, err := snakepitv1.NewBatchClient(c.conn).Calls(ctx)
	if err == nil {
		first, err = stream.Recv()
	}
	if !late.Stop() || err != nil { // an older host, or one that is away or full
		c.batching.pause()
		return
	}
	b := newBatch(stream, c.ctx().Done())
	if c.socket != "" && len(first.GetTicket()) > 0 {
		b.dialDirect(ctx, c.socket, first.GetTicket())
	}
	c.batching.current.Store(b)
	defer time.AfterFunc(batchLife, b.retire).Stop()
	b.run()
	c.batching.current.CompareAndSwap(b, nil)
}
