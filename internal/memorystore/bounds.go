package memorystore

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxTransfers bounds each of these: uploads, reads of workers, copies to and from other nodes, and their backups.
	// Each kind has its own bound, so that two nodes that copy to each other can't block each other.
	maxTransfers = 64
	// maxHelpers bounds the goroutines that work on one chunk each, beside the transfers' own goroutines.
	// A transfer that gets no helper does the work itself, so a stalled transfer stops no other.
	maxHelpers = 32
	// helpersPerTransfer keeps one large transfer from taking all helpers, and the whole disk.
	helpersPerTransfer = 8
	// largeBlock is the size above which a list or manifest that arrives needs one of maxLargeBlocks slots.
	largeBlock     = 1 << 20
	maxLargeBlocks = 2
	// smallBuffer is the size up to which a buffer isn't pooled.
	smallBuffer = 32 << 10
)

// slots is a counting semaphore.
type slots chan struct{}

func (s slots) take(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while it waited for other checkpoints to be transferred")
	}
}

func (s slots) tryTake() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s slots) release() { <-s }

// takeIfLarge takes a slot for a block of more than largeBlock bytes.
func (s slots) takeIfLarge(ctx context.Context, size int) (release func(), err error) {
	if size <= largeBlock {
		return func() {}, nil
	}
	return s.release, s.take(ctx)
}

var chunkBuffers = sync.Pool{New: func() any { return new([maxChunkSize]byte) }} //nolint:gochecknoglobals // it only spares allocations

// buffer holds one chunk.
type buffer struct {
	data   []byte
	pooled *[maxChunkSize]byte // nil: data isn't from the pool
}

func newBuffer(size int) buffer {
	if size <= smallBuffer {
		return buffer{data: make([]byte, size)}
	}
	pooled, _ := chunkBuffers.Get().(*[maxChunkSize]byte) // the pool has no other type
	return buffer{data: pooled[:size], pooled: pooled}
}

func (b buffer) free() {
	if b.pooled != nil {
		chunkBuffers.Put(b.pooled)
	}
}
