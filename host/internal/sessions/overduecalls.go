package sessions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// stuckPoll is how often the stuck calls are checked. The wait polls, since it's rare and its condition spans the entry,
// the pool and the host's phase.
const stuckPoll = 50 * time.Millisecond

// OverdueCall is a cancelled call that still runs on its worker.
type OverdueCall struct {
	Run     driver.Running
	Grant   *pool.Grant
	Session *Entry        // nil: it has none
	Grace   time.Duration // after which it counts as stuck
}

// stuckCalls are the calls that ignore their cancel during an upgrade, so that their workers must be killed. The kill is
// put off until the workers' sessions are saved.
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

// cutOverdueCalls lets the calls of the pools that the next host replaces run until they are overdue, and then
// cancels them. They would end with their workers, and hold the turns and the slots that hooks and checkpoints need.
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

// AwaitLastSaves puts off the kill for a cancelled call in an upgrade, until its worker has been emptied.
func (l *Lifecycle) AwaitLastSaves(c OverdueCall) {
	if !l.life.IsLeaving() || !l.life.IsOutdated(c.Grant.Pool().Name()) || l.life.UntilOverdue() > 0 {
		return
	}
	stuckAt := time.After(c.Grace)
	look := time.NewTicker(stuckPoll)
	defer look.Stop()
	remove := func() {}
	defer func() { remove() }()
	for l.life.IsLeaving() { // A stop takes the upgrade back.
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

// AwaitCallsUnlessStuck is Lifetime.AwaitEmptyFor, but doesn't wait for stuck calls alone.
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

// awaitOnlyStuck returns when ctx ends, or when stuck calls keep a home from handing over any further session.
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
		runsHooks := func(w pool.WorkerStatus) bool { return w.ID == m.ID() && w.Busy > len(stuck) }
		if len(stuck) >= m.Pool().Slots(m) {
			return
		}
		if !slices.ContainsFunc(l.AtHome(m), mayLeave) && !slices.ContainsFunc(m.Pool().Workers(), runsHooks) {
			return
		}
	}
}
