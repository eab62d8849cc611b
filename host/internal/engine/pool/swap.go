package pool

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A swap is a replacement whose fresh worker needs the old worker's GPUs. The fresh seat tries the code and asks for
// the swap, the reconciler retires the old seat, and the fresh worker starts when the old one is gone.
// The freed GPUs aren't reserved, so another pool that is short of GPUs can take them meanwhile.

// launchAfter launches the worker that replaces the one in the seat old; nil: it replaces none.
func (p *Pool) launchAfter(ctx context.Context, old, s *seat, m *Member, rt *Runtime) (driver.Worker, error) {
	worker, err := p.launch(ctx, m, rt)
	shortage, isShort := errors.AsType[adaptercode.ShortageError](err)
	if !isShort || !slices.Contains(shortage.Blockers, p.workerIn(old)) {
		return worker, err
	}
	if err := p.tryCode(ctx, m, rt); err != nil {
		return nil, err
	}
	if err := p.trySaves(ctx, old, s); err != nil {
		return nil, err
	}
	p.mu.Lock()
	m.isSwapped = true
	p.mu.Unlock()
	p.wakeReconciler()
	select {
	case <-s.oldIsGone:
		return p.launch(ctx, m, rt)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// workerIn returns the id of a seat's worker; it's empty if there is none.
func (p *Pool) workerIn(s *seat) driver.WorkerID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s == nil || s.member == nil {
		return ""
	}
	return s.member.id
}

// tryCode fails if the code of m is broken.
func (p *Pool) tryCode(ctx context.Context, m *Member, rt *Runtime) error {
	if err := rt.launches.Enter(ctx, p.launchLine); err != nil {
		return err
	}
	defer rt.launches.Leave()
	err := adaptercode.Try(ctx, rt.launcher, p.spec(m), p.toolServer(rt, m))
	if adaptercode.IsBroken(err) {
		return err
	}
	if err != nil {
		p.log.Info("a worker on trial hasn't started without GPUs", "error", err)
	}
	return ctx.Err()
}

// trySaves asks Env.TrySaves about the worker of the seat old, unless that worker has to end anyway.
func (p *Pool) trySaves(ctx context.Context, old, fresh *seat) error {
	p.mu.Lock()
	m := old.member
	p.mu.Unlock()
	if !fresh.isOptional || p.env.TrySaves == nil {
		return nil
	}
	return p.env.TrySaves(ctx, m)
}

// updateSwap retires the old seat of a swap, and lets the fresh worker start once the old worker is gone.
func (rec *reconciler) updateSwap(r *replacement, isOldGone bool) {
	if !r.isSwap {
		r.isSwap = true
		rec.pool.log.Info("no GPU is free, so a worker ends before its replacement starts")
		rec.nameSuccessor(r)
		rec.retireSeat(r.old, r.grace)
	}
	if (isOldGone || !r.old.retired) && !IsDone(r.fresh.oldIsGone) { // A call may have claimed the old worker.
		close(r.fresh.oldIsGone)
	}
}

// swapFailed adds to the error of a start that the old worker doesn't serve on.
func swapFailed(err error) error {
	e := *errdefs.Of(err)
	e.Message += "; the old worker had ended to free its GPUs, and the pool keeps trying to start a new one"
	return &e
}

// sinceSwap is how long ago the latest swap has ended; zero while a swap is under way.
func (p *Pool) sinceSwap() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	since := time.Duration(math.MaxInt64)
	for _, m := range p.members {
		if m.isSwapped && m.state == poolstatus.WorkerStarting {
			return 0
		}
		if m.isSwapped {
			since = min(since, time.Since(m.age.since))
		}
	}
	return since
}
