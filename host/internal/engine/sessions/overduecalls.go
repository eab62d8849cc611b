package sessions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// stuckPoll is how often the waits in this file check for stuck calls. They poll because they are rare, and their
// conditions depend on the entry, the pool and the host's phase.
const stuckPoll = 50 * time.Millisecond

// OverdueCall is a cancelled call that still runs on its worker.
type OverdueCall struct {
	Run     driver.Running
	Grant   *pool.Grant
	Session *Entry        // nil: the call has no session
	Grace   time.Duration // how long the call may keep running before it counts as stuck
}

// stuckCalls lists the calls that ignore their cancellation during an upgrade, so that their workers must be killed. Each
// kill is postponed until the worker's sessions are saved.
type stuckCalls struct {
	mu  sync.Mutex // guards all
	all []*OverdueCall
}

func (s *stuckCalls) add(c *OverdueCall) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, c)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all = slices.DeleteFunc(s.all, func(other *OverdueCall) bool { return other == c })
	}
}

func (s *stuckCalls) list() []*OverdueCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// cutOverdueCalls cancels the calls in the pools that the next host replaces, if they are still running when the upgrade's
// wait ends. Those calls would end with their workers anyway, and they hold turns and slots that hooks and checkpoints
// need.
func (l *Lifecycle) cutOverdueCalls(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, p := range l.pools.All() {
		if !l.life.IsOutdated(p.Name()) || p.Status().Busy == 0 {
			continue
		}
		all.Go(func() {
			if !poolset.AwaitIdle(ctx, p, l.life.UntilOverdue()) {
				l.pools.CutCalls(p)
				l.awaitStopped(ctx, p)
			}
		})
	}
}

// awaitStopped waits up to CancelGrace for the cancelled calls of a pool to stop. It returns early if only stuck calls
// are left.
func (l *Lifecycle) awaitStopped(ctx context.Context, p *pool.Pool) {
	ctx, cancel := context.WithTimeout(ctx, p.Config().CancelGrace)
	defer cancel()
	for sleep.For(ctx, stuckPoll) {
		stuck := slices.DeleteFunc(l.stuck.list(), func(c *OverdueCall) bool { return c.Grant.Pool() != p })
		if p.Status().Busy <= len(stuck) {
			return
		}
	}
}

// AwaitLastSaves delays killing the worker of a cancelled call during an upgrade. It blocks until EmptyEndingWorkers has
// saved the sessions, the call has ended, or the upgrade is called off.
func (l *Lifecycle) AwaitLastSaves(c OverdueCall) {
	if !l.life.IsLeaving() || !l.life.IsOutdated(c.Grant.Pool().Name()) || l.life.UntilOverdue() > 0 {
		return
	}
	stuckAt := time.After(c.Grace)
	look := time.NewTicker(stuckPoll)
	defer look.Stop()
	remove := func() {}
	defer func() { remove() }()
	for l.life.IsLeaving() { // A stop calls the upgrade off.
		select {
		case <-c.Run.Done():
			return
		case <-l.emptied:
			return
		case <-stuckAt:
			remove = l.stuck.add(new(c))
		case <-look.C:
		}
	}
}

// AwaitCallsUnlessStuck waits up to timeout for all calls to end, and reports whether they have. During an upgrade, it
// returns early if only stuck calls remain.
func (l *Lifecycle) AwaitCallsUnlessStuck(ctx context.Context, timeout time.Duration) (areOver bool) {
	if !l.life.IsLeaving() {
		return l.life.AwaitEmptyFor(ctx, timeout)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !l.life.AwaitEmptyFor(ctx, stuckPoll) {
		if ctx.Err() != nil || l.life.Inside() <= int64(len(l.stuck.list())) {
			return l.life.Inside() == 0
		}
	}
	return true
}

// awaitOnlyStuck returns when ctx ends, or when m has stuck calls and can hand over no more sessions: the stuck calls fill
// all its slots, or every session that could leave has left.
func (l *Lifecycle) awaitOnlyStuck(ctx context.Context, m *pool.Member) {
	for sleep.For(ctx, stuckPoll) {
		stuck := slices.DeleteFunc(l.stuck.list(), func(c *OverdueCall) bool { return c.Grant.Member() != m })
		if len(stuck) == 0 {
			continue
		}
		mayLeave := func(s *Entry) bool {
			at := s.State()
			return at.IsAt(m) && at.MayLeave() && !slices.ContainsFunc(stuck, func(c *OverdueCall) bool { return c.Session == s })
		}
		runsHooks := func(w poolstatus.Worker) bool { return w.ID == m.ID() && w.Busy > len(stuck) }
		if len(stuck) >= m.Pool().Slots(m) {
			return
		}
		if !slices.ContainsFunc(l.AtHome(m), mayLeave) && !slices.ContainsFunc(m.Pool().Workers(), runsHooks) {
			return
		}
	}
}
