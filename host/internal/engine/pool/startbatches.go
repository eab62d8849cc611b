package pool

import (
	"context"
	"sync"
	"time"
)

// startBatches lets a pool's workers start in batches. The next batch begins once every worker of the last batch
// has started or has shown that it can't, and a delay has passed.
type startBatches struct {
	turn chan struct{} // holds a token while a start waits to be admitted; the others wait to put theirs
	idle chan struct{} // holds a token once the last start of a batch has ended

	mu       sync.Mutex // guards all below, for memory only
	admitted int        // starts that were admitted to this batch
	running  int
	ended    time.Time // when running became zero
}

// newStartBatches begins with the first batch.
func newStartBatches() *startBatches {
	return &startBatches{turn: make(chan struct{}, 1), idle: make(chan struct{}, 1)}
}

// Enter waits until a worker may start, or fails with ctx's error. Leave ends the start. size returns the
// size of a batch and the delay between batches; a size of zero means no batches. Enter calls size again
// after each wait, since both values may have changed.
func (b *startBatches) Enter(ctx context.Context, size func() (int, time.Duration)) error {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for {
		pause, ok := b.admit(size())
		if ok {
			return nil
		}
		if !b.await(ctx, pause) {
			return ctx.Err()
		}
	}
}

// admit begins a start, or returns the time until the next batch may begin. A negative pause means that
// workers of the last batch are still starting.
func (b *startBatches) admit(size int, delay time.Duration) (pause time.Duration, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.running == 0 {
		pause = delay - time.Since(b.ended)
		if pause <= 0 {
			b.admitted = 0
		}
	} else {
		pause = -1
	}
	if size > 0 && b.admitted >= size {
		return pause, false
	}
	b.admitted++
	b.running++
	return 0, true
}

// await waits for a pause, or for the end of a batch when pause isn't positive. It reports
// false when ctx ends first.
func (b *startBatches) await(ctx context.Context, pause time.Duration) bool {
	idle := b.idle
	var over <-chan time.Time
	if pause > 0 {
		t := time.NewTimer(pause)
		defer t.Stop()
		idle = nil
		over = t.C
	}
	select {
	case <-idle:
		return true
	case <-over:
		return true
	case <-ctx.Done():
		return false
	}
}

// Leave ends a start.
func (b *startBatches) Leave() {
	b.mu.Lock()
	b.running--
	last := b.running == 0
	if last {
		b.ended = time.Now()
	}
	b.mu.Unlock()
	if !last {
		return
	}
	select {
	case b.idle <- struct{}{}:
	default:
	}
}
