package cluster

import (
	"context"
	"sync"
	"time"
)

// pendingFutures are the questions that Raft hasn't answered yet. Raft may never answer
// once it has lost its disk, and it leaves questions open that are in its channels when
// it's shut down. So no caller waits longer than its context, and Raft is shut down only
// when no question is open.
type pendingFutures struct {
	mu   sync.Mutex // guards all below
	open map[chan struct{}]struct{}
}

// await waits for Raft's answer, or until ctx ends.
func (p *pendingFutures) await(ctx context.Context, ask func() error) error {
	answer := make(chan error, 1)
	done := make(chan struct{})
	p.mu.Lock()
	if p.open == nil {
		p.open = map[chan struct{}]struct{}{}
	}
	p.open[done] = struct{}{}
	p.mu.Unlock()
	var asking sync.WaitGroup // drain waits for it
	asking.Go(func() {
		answer <- ask()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.open, done)
		close(done)
	})
	select {
	case err := <-answer:
		return err
	case <-ctx.Done():
		return underWayError(ctx)
	}
}

// drain waits until no question is open, or for the given time.
func (p *pendingFutures) drain(within time.Duration) {
	end := time.NewTimer(within)
	defer end.Stop()
	for {
		p.mu.Lock()
		var next chan struct{}
		for done := range p.open {
			next = done
			break
		}
		p.mu.Unlock()
		if next == nil {
			return
		}
		select {
		case <-next:
		case <-end.C:
			return
		}
	}
}
