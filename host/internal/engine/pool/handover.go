package pool

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// retireWorker ends a worker that is replaced, or not needed any more, in order: its sessions
// are handed over, its calls may end, then it's stopped. After grace it's killed with what is
// left.
func (p *Pool) retireWorker(hostCtx context.Context, m *Member, worker driver.Worker, grace time.Duration) error {
	began := time.Now()
	if hostCtx.Err() == nil && p.beginHandOver(m) {
		p.handOver(hostCtx, m, worker, began.Add(grace))
		if p.stayForSessions(hostCtx, m, worker, grace) {
			began = time.Now()
		}
		p.endHandOver(m)
	}
	return p.drainAndStop(hostCtx, m, worker, began, grace)
}

// beginHandOver has a worker take calls of its own sessions alone, and reports whether these
// sessions are to be handed over. They are if the worker is in service and its adapter has hooks.
func (p *Pool) beginHandOver(m *Member) bool {
	p.mu.Lock()
	hasHooks := m.HasHook(driver.HookRestore) || m.HasHook(driver.HookSave) || m.HasHook(driver.HookClose)
	m.handsOver = p.env.HandOver != nil && hasHooks
	m.servesPinned = m.servesPinned || m.handsOver
	begun := m.handsOver
	p.mu.Unlock()
	if !begun {
		return false
	}
	if !p.withdraw(m, poolstatus.WorkerDraining) {
		p.endHandOver(m) // it's being stopped, or drained for a fault
		return false
	}
	return true
}

// handOver has the host hand over the sessions whose home is m, until ends or the worker's
// death. A call that was granted the worker before it began to drain may open a session
// there. So the host looks for sessions again when no call is left.
func (p *Pool) handOver(hostCtx context.Context, m *Member, worker driver.Worker, ends time.Time) {
	ctx, cancel := context.WithDeadline(hostCtx, ends)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		select {
		case <-worker.Done():
			cancel()
		case <-ctx.Done():
		}
	})
	p.env.HandOver(ctx, m)
	quiet, _ := p.startDraining(m)
	select {
	case <-quiet:
		p.env.HandOver(ctx, m)
	case <-ctx.Done():
	}
}

// endHandOver has a worker refuse further calls of its sessions. It resets Member.drained,
// since the sessions may have had calls after that channel was closed.
func (p *Pool) endHandOver(m *Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.handsOver = false
	if m.isDrained {
		m.drained = nil
		m.isDrained = false
	}
}

// Successor is the worker that replaces m; nil: none does.
func (p *Pool) Successor(m *Member) *Member {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.successor
}

// Slots is how many calls the worker runs at once.
func (p *Pool) Slots(m *Member) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.slots
}
