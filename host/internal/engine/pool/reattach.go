package pool

import (
	"context"
	"errors"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// SeatReattached seats a worker of an earlier host, as starting, and reports whether there
// was room. A pool that had grown with its load keeps that size. It's called before Run,
// which reattaches the worker.
func (p *Pool) SeatReattached(id driver.WorkerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	cfg := p.Config()
	n := len(p.members)
	if n == cfg.fitted(cfg.Scale.Max) && !cfg.Settings.PerSession {
		return false
	}
	m := newMember(p, n, id)
	m.reattached = true
	m.claimInherited()
	p.members = append(p.members, m)
	p.want = cfg.fitted(max(n+1, p.want))
	return true
}

// initialMembers are the reattached workers that the pool begins with.
func (p *Pool) initialMembers() []*Member {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.members)
}

// reattach goes on with a worker of an earlier host until its death, or the end of
// seatCtx. If it can't be reattached, that is no fault of the adapter: the seat launches
// another worker at once.
func (p *Pool) reattach(hostCtx, seatCtx context.Context, s *seat, rt *Runtime) error {
	m := s.reattached
	worker, err := rt.launcher.Reattach(seatCtx, p.spec(m), p.toolServer(rt, m))
	if err != nil {
		p.logNotReattached(m, err)
		p.withdraw(m, poolstatus.WorkerDead)
		p.mu.Lock()
		changed := p.renewChanged()
		p.mu.Unlock()
		close(changed) // AwaitStart may wait for it
		rt.records.Release(m.id)
		return nil
	}
	p.log.Info("worker of another host goes on here", "worker", m.id, "pid", worker.Description().Process.PID, "adopted", m.adopted)
	p.checkInheritedTargets(seatCtx, m, worker.Description())
	p.markExclusive(s, m)
	m.startedWorker.Store(&worker)
	p.takeKept(seatCtx, m, worker)
	p.markReady(m, worker)
	return p.supervise(hostCtx, seatCtx, s, worker, rt)
}

func (p *Pool) logNotReattached(m *Member, err error) {
	var cause interface{ IsOutdated() bool }
	if errors.As(err, &cause) && cause.IsOutdated() {
		p.log.Info("worker of another host is ended, since its command or knobs have changed", "worker", m.id, "adopted", m.adopted)
		return
	}
	p.log.Warn("worker of another host can't go on here", "worker", m.id, "adopted", m.adopted, "error", err)
}
