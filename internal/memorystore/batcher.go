package memorystore

import (
	"context"
	"runtime"
	"sync"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// batcher lets the checkpoints that are under way together share a sync or a message. One batch is
// written at a time, by its first caller, and the next gathers meanwhile. So a single caller never waits.
type batcher struct {
	write func(context.Context, []small) error // may get a checkpoint twice
	turn  slots                                // capacity 1

	mu   sync.Mutex // guards open, and its checkpoints
	open *batch
}

type batch struct {
	checkpoints []small

	done        chan struct{} // closed when the fields below are set
	err         error
	isAbandoned bool // its first caller has given up
}

func newBatcher(write func(context.Context, []small) error) *batcher {
	return &batcher{write: write, turn: make(slots, 1)}
}

// share returns when a batch with the checkpoints is written. After ctx has ended, that may still happen.
func (b *batcher) share(ctx context.Context, checkpoints ...small) error {
	for {
		joined, isFirst := b.join(checkpoints)
		if isFirst {
			return b.lead(ctx, joined)
		}
		select {
		case <-joined.done:
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while it waited for other checkpoints")
		}
		if !joined.isAbandoned {
			return joined.err
		}
	}
}

func (b *batcher) join(checkpoints []small) (_ *batch, isFirst bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	isFirst = b.open == nil || len(b.open.checkpoints) >= maxBatch
	if isFirst {
		b.open = &batch{done: make(chan struct{})}
	}
	b.open.checkpoints = append(b.open.checkpoints, checkpoints...)
	return b.open, isFirst
}

func (b *batcher) lead(ctx context.Context, own *batch) error {
	defer close(own.done)
	err := b.turn.take(ctx)
	runtime.Gosched() // for the callers that the same message has woken
	b.seal(own)
	if err == nil {
		err = b.write(ctx, own.checkpoints)
		b.turn.release()
	}
	own.err, own.isAbandoned = err, err != nil && ctx.Err() != nil
	return err
}

func (b *batcher) seal(own *batch) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == own {
		b.open = nil
	}
}
