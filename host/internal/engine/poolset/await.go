package poolset

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// idleCheck is the time between two looks at the calls of a removed pool. Calls announce their end
// to nobody, since that would cost each of them.
const idleCheck = 50 * time.Millisecond

// Start runs pools that don't serve yet, and blocks until they have their workers. If one of them
// can't start its first worker, or ctx ends, all of them are stopped again.
func (s *Set) Start(ctx context.Context, pools []*pool.Pool) error {
	if err := s.add(pools); err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, p := range pools {
		group.Go(func() error { return awaitWorkers(ctx, p) })
	}
	err := group.Wait()
	if err != nil {
		for _, p := range pools {
			_ = s.Stop(p) // Wait reports a worker that can't be stopped
		}
	}
	return err
}

func awaitWorkers(ctx context.Context, p *pool.Pool) error {
	if _, err := p.AwaitTools(ctx); err != nil {
		return errdefs.Locate(err, errdefs.Where{Pool: p.Name()})
	}
	ctx, cancel := context.WithTimeout(ctx, p.Config().StartTimeout)
	defer cancel()
	_ = p.AwaitWorkers(ctx, 0) // one worker can serve, and the pool keeps starting the others
	return nil
}

// AwaitIdle reports whether the calls of a pool that has ceased to serve end within most, and before ctx.
// It sleeps first, because a call that has just found the pool isn't counted yet.
func AwaitIdle(ctx context.Context, p *pool.Pool, most time.Duration) (isIdle bool) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for sleep.For(ctx, idleCheck) {
		if s := p.Status(); s.Open == 0 && s.Busy == 0 {
			return true
		}
	}
	return false
}
