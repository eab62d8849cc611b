package pool

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startState is how far the start of a pool has come.
type startState struct {
	ready     int
	want      int
	everReady bool
	closed    bool
	err       error         // the newest worker's, when it couldn't start
	changed   chan struct{} // Pool.changed
}

// EverReady reports whether the pool has ever had a worker in service.
func (p *Pool) EverReady() bool { return p.startState().everReady }

func (p *Pool) startState() startState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return startState{ready: p.ready, want: p.want, everReady: p.everReady, closed: p.isClosed(), err: p.startErr, changed: p.changed}
}

// AwaitWorkers blocks until n workers are ready; zero: as many as the pool wants, which
// may change meanwhile.
//
// If the pool has never had a worker and the newest one couldn't start, it fails at once
// with start_failed, so that callers learn the reason without waiting, while the pool keeps
// trying. If ctx's deadline comes first it fails with pool_starting.
func (p *Pool) AwaitWorkers(ctx context.Context, n int) error {
	for {
		s := p.startState()
		n := cmp.Or(n, s.want)
		switch {
		case s.closed:
			return driver.Draining()
		case s.ready >= n:
			return nil
		case s.err != nil && !s.everReady:
			return s.err
		}
		select {
		case <-s.changed:
		case <-ctx.Done():
			return p.notStarted(ctx, s, n)
		}
	}
}

// AwaitTools blocks until the pool knows its tools, that is until its first worker has
// been ready.
func (p *Pool) AwaitTools(ctx context.Context) (*Toolset, error) {
	for {
		if t := p.tools.Load(); t != nil {
			return t, nil
		}
		if err := p.AwaitWorkers(ctx, 1); err != nil && p.tools.Load() == nil {
			return nil, err
		}
	}
}

// notStarted is the error when ctx ends before the workers are ready.
func (p *Pool) notStarted(ctx context.Context, s startState, n int) error {
	if e := errdefs.Ended(ctx, "while pool "+p.name+" was starting"); e.Reason != errdefs.Deadline {
		return e
	}
	cause := s.err
	if cause == nil {
		cause = ctx.Err()
	}
	e := errdefs.Wrap(errdefs.PoolStarting, cause, "%d of %d workers of pool %s are ready", s.ready, n, p.name)
	e.Hint = "give it more time"
	return e
}

// MayServe reports whether the pool has a ready worker, or will probably have one.
func (p *Pool) MayServe() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.isClosed() && p.missingPathError() == nil && (p.startErr == nil || p.readyForStrangers() > 0)
}
