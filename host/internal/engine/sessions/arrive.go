package sessions

import (
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Begin prepares the worker of g for the call that holds turn. It gives the session a home if it has none, has the worker
// load the session's memory, and runs the open hook or the restore hook. A session that is already set up on that worker
// skips all three steps. After an error the call must not start, and the caller checks [IsKeptByHook] before it releases
// g.
func (l *Lifecycle) Begin(ctx context.Context, turn *Turn, g *pool.Grant, call Call) (atHome bool, err error) {
	atHome, err = turn.EnsureHome(ctx, g)
	if err != nil || turn == nil {
		return atHome, err
	}
	if !turn.memoryDue && !turn.HookDue() {
		g.SkipLoad()
		return atHome, nil
	}
	return atHome, l.slotOfCall(turn, g, call).arrive(ctx)
}

// arrive runs the hooks that are due before a call.
func (s *slot) arrive(ctx context.Context) error {
	if !s.turn.memoryDue {
		s.grant.SkipLoad()
	} else if err := s.loadMemory(ctx); err != nil {
		return err
	}
	return s.openOrRestore(ctx)
}

func (s *slot) openOrRestore(ctx context.Context) error {
	turn, hasRun := s.turn, false // hasRun stays false if the adapter lacks the hook, or another call runs it.
	err := turn.RunHook(ctx, s.grant, func(h Hook, over func()) (running bool, err error) {
		hasRun, s.onFreed = true, over
		limit := s.grant.Pool().Config().StartTimeout
		ctx, cancel := context.WithTimeoutCause(ctx, limit, errdefs.New(errdefs.Deadline, "it took longer than start_timeout, %s,", limit))
		defer cancel()
		err = s.run(ctx, h)
		return IsKeptByHook(turn), err
	})
	if err == nil && hasRun {
		s.lifecycle.Memory.FirstHookEnded(turn.entry.id, turn.HasOpened())
	}
	return err
}

// load is one run of the hook by which a worker loads a session's memory.
type load struct {
	*slot

	entry    *Entry
	running  driver.Run
	deadline time.Time
	limit    time.Duration
	tellPool func(error)
}

// loadMemory has the worker load the session's memory.
//
// The load continues even if the call ends first. Cancelling the load could leave an import half done or get the worker
// killed, and a caller with a short deadline would never wake a large session.
func (s *slot) loadMemory(ctx context.Context) error {
	turn := s.turn
	l, err := s.beginLoad(ctx)
	if err != nil {
		return err
	}
	own, cancel := context.WithDeadline(context.WithoutCancel(ctx), l.deadline)
	defer cancel()
	select { // Wait here, since ReadHookResult would cancel the load at the caller's deadline.
	case <-l.running.Done():
	case <-own.Done():
	case <-ctx.Done():
		s.keep(ctx, l.running, func() { l.goOn(ctx) })
		return hookFailed(loadHook, s.grant, errdefs.Ended(ctx, "while its session's memory was loaded, which goes on"))
	}
	result, err := calls.ReadHookResult(own, l.running)
	if err == nil {
		turn.NoteLoaded(s.grant, result)
	}
	s.grant.NoteCrash(err)
	if err = l.end(err); err == nil { //nolint:contextcheck // a failed load is recorded also after ctx has ended
		return nil
	}
	err = s.fail(own, loadHook, l.running, err)
	if IsKeptByHook(turn) {
		return err
	}
	return s.followMemory(ctx, err)
}

func (s *slot) beginLoad(ctx context.Context) (*load, error) {
	entry := s.turn.entry
	if err := s.lifecycle.Memory.AdmitLoad(ctx, entry.Durable(), s.grant); err != nil {
		return nil, err
	}
	limit := s.grant.Pool().Config().StartTimeout
	inv := s.turn.LoadHook(loadHook).Call(ctx, s.call.ID)
	inv.Deadline = time.Now().Add(limit)
	run, err := s.start(ctx, inv)
	if err != nil {
		return nil, err
	}
	return &load{slot: s, entry: entry, running: run, deadline: inv.Deadline, limit: limit, tellPool: s.grant.BeginLoad()}, nil
}

// goOn waits for a load whose call has already ended, and records the load's outcome.
func (l *load) goOn(ctx context.Context) {
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), l.deadline)
	defer cancel()
	ctx, stop := l.untilCut(ctx)
	defer stop()
	result, err := calls.ReadHookResult(ctx, l.running)
	if err == nil {
		l.entry.NoteLoaded(l.grant.Member(), result)
	}
	_ = l.end(err) //nolint:contextcheck // No call waits for the error, which is recorded also after ctx has ended.
}

// end reports the load's outcome to the pool and the Keeper, and returns the error for the call that has waited for it.
func (l *load) end(err error) error {
	reason := errdefs.ReasonOf(err)
	if reason == errdefs.ToolNotFound { // That worker's SDK has no memory, so its tools use none.
		err = nil
	}
	if reason == errdefs.Deadline { // The limit was start_timeout: a load ignores the caller's deadline.
		err = l.overdue(err)
	}
	l.tellPool(err)
	return l.lifecycle.Memory.LoadEnded(l.entry.Durable(), l.grant, err)
}

// overdue rewrites the error of a load that has exceeded start_timeout, so that it names that limit. It also logs the
// timeout, since most callers have stopped waiting by then.
func (l *load) overdue(err error) error {
	worker := l.grant.Member().ID()
	l.lifecycle.log.Error("a worker hasn't loaded a session's memory within start_timeout", "session", l.session, "worker", worker, "limit", l.limit)
	e := *errdefs.Of(err)
	e.Message = fmt.Sprintf("worker %s hasn't loaded the session's memory within %s", worker, l.limit)
	e.Hint = "the checkpoint is kept; raise start_timeout, or look for a wait in a __setstate__ or in on_memory_migrate"
	return &e
}

// followMemory handles a load that has failed with err. If the session's memory is stuck on another worker, followMemory
// makes that worker the session's home and returns ErrHomeChanged. The session's calls can then run there, and shrink or
// repair the memory. Otherwise it returns err.
func (s *slot) followMemory(ctx context.Context, err error) error {
	m := s.lifecycle.Memory.StuckAt(s.turn.entry.Durable(), s.grant)
	if m == nil || s.grant.IsAway() || s.turn.MoveHome(ctx, m) != nil {
		return err
	}
	return ErrHomeChanged
}
