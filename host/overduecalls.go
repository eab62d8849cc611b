package host

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
)

// stuckPoll is the time between two looks at the stuck calls.
const stuckPoll = 50 * time.Millisecond

// stuckCalls are the overdue calls of an upgrade that only the end of their worker stops. That end is put off
// until the worker's sessions are saved.
type stuckCalls struct {
	mu  sync.Mutex // guards all
	all []*attempt
}

func (s *stuckCalls) add(a *attempt) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, a)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all = slices.DeleteFunc(s.all, func(other *attempt) bool { return other == a })
	}
}

func (s *stuckCalls) list() []*attempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// cutOverdueCalls lets the calls of the pools that the next host replaces run until they are overdue, and then
// cancels them. They would end with their workers, and hold the turns and the slots that hooks and checkpoints need.
func (h *Host) cutOverdueCalls(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, p := range h.pools.All() {
		if !h.isOutdated(p.Name()) || p.Status().Busy == 0 {
			continue
		}
		all.Go(func() {
			if !poolset.AwaitIdle(ctx, p, h.leaveWaitLeft()) {
				h.pools.CutCalls(p)
				h.awaitStopped(ctx, p)
			}
		})
	}
}

// awaitStopped gives the cancelled calls of a pool CancelGrace, unless only stuck ones are left.
func (h *Host) awaitStopped(ctx context.Context, p *pool.Pool) {
	ctx, cancel := context.WithTimeout(ctx, p.Config().CancelGrace)
	defer cancel()
	for pool.Sleep(ctx, stuckPoll) {
		stuck := slices.DeleteFunc(h.stuck.list(), func(a *attempt) bool { return a.grant.Pool() != p })
		if p.Status().Busy <= len(stuck) {
			return
		}
	}
}

// awaitLastSaves puts off the kill for a cancelled call that is overdue, until its worker has been emptied.
func (a *attempt) awaitLastSaves() {
	h, p := a.call.host, a.grant.Pool()
	if a.isHook || !h.leaving.Load() || !h.isOutdated(p.Name()) || h.leaveWaitLeft() > 0 {
		return
	}
	grace := p.Config().CancelGrace
	if a.call.target.tool.Cancel == "kill" {
		grace = 0
	}
	stuckAt := time.After(grace)
	look := time.NewTicker(stuckPoll)
	defer look.Stop()
	remove := func() {}
	defer func() { remove() }()
	for h.leaving.Load() { // A stop takes the upgrade back.
		select {
		case <-a.run.Done():
			return
		case <-h.emptied:
			return
		case <-stuckAt:
			remove = h.stuck.add(a)
		case <-look.C:
		}
	}
}

// awaitCallsUnlessStuck is gate.waitFor, but doesn't wait for stuck calls alone.
func (h *Host) awaitCallsUnlessStuck(ctx context.Context, timeout time.Duration) (areOver bool) {
	if !h.leaving.Load() {
		return h.gate.waitFor(ctx, timeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !h.gate.waitFor(ctx, stuckPoll) {
		if ctx.Err() != nil || h.gate.inside.Load() <= int64(len(h.stuck.list())) {
			return h.gate.inside.Load() == 0
		}
	}
	return true
}

// awaitOnlyStuck returns when ctx ends, or when stuck calls keep a home from handing over any further session.
func (h *Host) awaitOnlyStuck(ctx context.Context, m *pool.Member) {
	for pool.Sleep(ctx, stuckPoll) {
		stuck := slices.DeleteFunc(h.stuck.list(), func(a *attempt) bool { return a.grant.Member() != m })
		if len(stuck) == 0 {
			continue
		}
		mayLeave := func(s *sessions.Entry) bool {
			at := s.State()
			return at.IsAt(m) && at.MayLeave() && !slices.ContainsFunc(stuck, func(a *attempt) bool { return a.session() == s })
		}
		runsHooks := func(w pool.WorkerStatus) bool { return w.ID == m.ID() && w.Busy > len(stuck) }
		if len(stuck) >= m.Pool().Slots(m) {
			return
		}
		if !slices.ContainsFunc(h.sessions.AtHome(m), mayLeave) && !slices.ContainsFunc(h.Workers(m.Pool().Name()), runsHooks) {
			return
		}
	}
}
