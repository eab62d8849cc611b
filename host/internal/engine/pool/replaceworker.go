package pool

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Find gives a worker that isn't dead, be it draining or stopping; nil: there is none of
// that id.
func (p *Pool) Find(id driver.WorkerID) *Member {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.id == id && m.state != poolstatus.WorkerDead {
			return m
		}
	}
	for _, s := range p.spares {
		if s.member.id == id {
			return s.member
		}
	}
	return nil
}

// Replace starts another worker in m's place, then drains and stops m. It returns once m
// is gone; if ctx ends first, the replacement goes on. stopped is closed when the
// reconcilers have ended.
func (p *Pool) Replace(ctx context.Context, stopped <-chan struct{}, m *Member) error {
	over := make(chan error, 1)
	if err := p.do(ctx, stopped, func(ctx context.Context, rec *reconciler) { rec.replaceWorker(ctx, m, over) }); err != nil {
		return err
	}
	select {
	case err := <-over:
		return err
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the worker was drained")
	}
}

// Kill kills a worker with its calls, and reports whether it did. A worker that isn't
// ready yet, or is being stopped, isn't killed.
func (p *Pool) Kill(m *Member, cause error) bool {
	worker := p.workerOf(m)
	return worker != nil && p.killOnce(m, worker, cause)
}

// workerOf gives a member's worker; nil: it isn't ready yet, or dead.
func (p *Pool) workerOf(m *Member) driver.Worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.worker
}

// replaceWorker replaces m, if it's still in its seat. over gets the outcome.
func (rec *reconciler) replaceWorker(ctx context.Context, m *Member, over chan<- error) {
	if rec.replaceClaimed(m, over) {
		return
	}
	if m.surplusStay != 0 {
		over <- errdefs.New(errdefs.Conflict, "the worker is one more than its pool wants: it hands its sessions over and ends within seconds")
		return
	}
	if m.adopted {
		over <- errdefs.New(errdefs.Conflict, "the worker was taken over from a dead node for its sessions: it ends with them, and isn't replaced")
		return
	}
	for _, s := range rec.seats {
		if rec.workerIn(s) != m {
			continue
		}
		if rec.isBeingReplaced(s) || !rec.isReady(m) {
			break
		}
		if rec.surgeRoom() <= 0 {
			over <- errdefs.New(errdefs.Conflict, "the pool's workers are all being replaced, and the old ones' calls haven't ended")
			return
		}
		rec.replace(ctx, &replacement{old: s, grace: drainBound, mayStay: true, onEnd: func(err error) { over <- err }})
		return
	}
	over <- errdefs.New(errdefs.Conflict, "the worker is being replaced or stopped already, or isn't ready yet")
}

func (rec *reconciler) isReady(m *Member) bool {
	rec.pool.mu.Lock()
	defer rec.pool.mu.Unlock()
	return m.state == poolstatus.WorkerReady
}
