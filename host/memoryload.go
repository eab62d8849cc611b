package host

import (
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/callread"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// load is one run of the hook by which a worker loads a session's memory.
type load struct {
	host     *Host
	session  *sessions.Entry
	grant    *pool.Grant
	run      driver.Running
	limit    time.Duration
	tellPool func(error)
}

// loadMemory has the call's worker load the session's memory if that is due, as runOpenHook runs a hook.
//
// The load outlasts its call. A cancel could leave an import half done or get the worker killed, and a caller
// with a short deadline would never wake a large session.
func (c *Call) loadMemory(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (*attempt, error) {
	if turn == nil {
		return nil, nil
	}
	if !turn.MemoryDue() {
		g.SkipLoad()
		return nil, nil
	}
	if err := c.host.memory.CheckLoad(turn.Entry()); err != nil {
		return nil, err
	}
	if err := c.host.memory.AwaitMove(ctx, turn.Entry(), g); err != nil {
		return nil, err
	}
	hook := turn.LoadHook(sessions.LoadHook)
	inv := hook.Call(ctx, c.id)
	limit := g.Pool().Config().StartTimeout
	inv.Deadline = time.Now().Add(limit)
	run, err := g.Worker().Start(ctx, inv)
	if err != nil {
		return nil, c.notStarted(ctx, g, err)
	}
	l := &load{host: c.host, session: turn.Entry(), grant: g, run: run, limit: limit, tellPool: g.BeginLoad()}
	goesOn := &attempt{call: c, run: run, grant: g, turn: turn, began: c.host.clock(), isHook: true, goesOnUntil: inv.Deadline}
	select { // A read that meets the caller's deadline would cancel the run.
	case <-run.Done():
	case <-ctx.Done():
		c.host.work.Go(func() { l.watch(ctx) })
		err = hookFailed(hook.Name, g.Pool(), g.Member(), errdefs.Ended(ctx, "while its session's memory was loaded, which goes on"))
		return goesOn, err
	case <-time.After(time.Until(inv.Deadline)):
	}
	last, err := callread.Result(context.WithoutCancel(ctx), run, nil)
	if err == nil {
		turn.NoteLoaded(g, last.Payload)
	}
	g.NoteCrash(err)
	if err = l.end(err); err == nil {
		return nil, nil
	}
	err = hookFailed(hook.Name, g.Pool(), g.Member(), err)
	if pool.IsDone(run.Done()) {
		return nil, c.followMemory(ctx, turn, g, err)
	}
	return goesOn, err
}

// watch waits for the end of a load that its call has left.
func (l *load) watch(ctx context.Context) {
	ctx, cancel := l.host.untilStopping(context.WithoutCancel(ctx))
	defer cancel()
	last, err := callread.Result(ctx, l.run, nil)
	if err == nil {
		l.session.NoteLoaded(l.grant.Member(), last.Payload)
	}
	_ = l.end(err) // No call waits for the error.
}

// end tells the pool and the keeper how the load has ended, and returns the error for the call that has waited for it.
func (l *load) end(err error) error {
	reason := errdefs.ReasonOf(err)
	if reason == errdefs.ToolNotFound { // That worker's SDK has no memory, so its tools use none.
		err = nil
	}
	if reason == errdefs.Deadline { // The caller's deadline doesn't hold for a load.
		err = l.overdue(err)
	}
	l.tellPool(err)
	return l.host.memory.LoadEnded(l.session, l.grant, err)
}

// overdue makes err name the load and its limit. It logs that too, since most callers have left by then.
func (l *load) overdue(err error) error {
	worker := l.grant.Member().ID()
	l.host.log.Error("a worker hasn't loaded a session's memory within start_timeout", "session", l.session.ID(), "worker", worker, "limit", l.limit)
	e := *errdefs.Of(err)
	e.Message = fmt.Sprintf("worker %s hasn't loaded the session's memory within %s", worker, l.limit)
	e.Hint = "the checkpoint is kept; raise start_timeout, or look for a wait in a __setstate__ or in on_memory_migrate"
	return &e
}

// followMemory gives a session whose load has failed with err the worker that has its dict as its home, if the
// dict can't leave that worker. The session's calls can then run, and make the memory smaller.
func (c *Call) followMemory(ctx context.Context, turn *sessions.Turn, g *pool.Grant, err error) error {
	m := c.host.memory.StuckAt(turn.Entry(), g)
	if m == nil || g.IsAway() || turn.MoveHome(ctx, m) != nil {
		return err
	}
	return sessions.ErrHomeChanged
}
