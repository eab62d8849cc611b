package sessions

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// slot holds one grant of a worker, and runs a session's hooks in it one after the other. Every hook starts here.
//
// A hook that is cancelled may go on for a while. Until it has stopped or its worker is killed, it keeps the grant and
// the call's turn, and a stop of the host waits for it. Its caller goes on, unless it calls awaitStop.
//
// Hooks report nothing to the circuit breaker, since an open hook that succeeds would hide a tool that kills each
// worker.
type slot struct {
	lifecycle *Lifecycle
	grant     *pool.Grant
	session   driver.SessionID
	call      Call

	turn    *Turn  // set if the grant is that of a call; see slotOfCall
	listed  *Entry // set: the worker is killed when this node ceases to own that session
	onFreed func() // may be nil

	sharers atomic.Int32  // how many cancelled hooks still run in the slot
	stopped chan struct{} // closed when the last hook that went on has stopped; nil: there was none
}

// Call identifies the call whose id a hook runs under. A host tool that the hook calls finds the session through that
// call's grant.
type Call struct{ ID, Tool string }

// slotRequest asks for a slot of a session's home.
type slotRequest struct {
	home      *pool.Member
	session   driver.SessionID
	tool      string // names the hooks in errors
	priority  driver.Priority
	admission lifetime.Admission
	isLast    bool   // a pool that is closed grants it too
	listed    *Entry // see slot.listed
}

// acquire waits for a slot. The caller releases it.
func (l *Lifecycle) acquire(ctx context.Context, r slotRequest) (*slot, error) {
	p, call := r.home.Pool(), Call{ID: l.life.NewCallID(), Tool: r.tool}
	t := pool.NewTicket(p, call.ID, driver.Request{Tool: r.tool, Session: r.session, Priority: r.priority}, nil)
	defer t.Close()
	g, err := p.Checkout(ctx, pool.Placement{Home: r.home, Strict: driver.AffinityStrictQueue, Session: r.session, IsLast: r.isLast}, t)
	if err != nil {
		return nil, err
	}
	if err := l.life.Enter(r.admission); err != nil {
		g.Release()
		return nil, err
	}
	s := &slot{lifecycle: l, grant: g, session: r.session, call: call, listed: r.listed}
	if err := r.listed.AddHook(g); err != nil {
		s.release()
		return nil, err
	}
	return s, nil
}

// slotOfCall returns a slot that borrows the grant of a call. The call still owns its grant and its turn afterwards,
// unless IsKeptByHook is true.
func (l *Lifecycle) slotOfCall(turn *Turn, g *pool.Grant, call Call) *slot {
	return &slot{lifecycle: l, grant: g, session: turn.entry.id, call: call, turn: turn}
}

// IsKeptByHook reports whether a hook has outlasted the call that had a turn. That hook releases the call's grant,
// and passing the turn does nothing. The call must ask for no further worker.
func IsKeptByHook(t *Turn) bool { return t != nil && t.holding == givenAway }

// release frees the slot, once no hook goes on in it.
func (s *slot) release() {
	if s.sharers.Add(-1) >= 0 {
		return
	}
	s.listed.RemoveHook(s.grant)
	s.grant.Release()
	if s.onFreed != nil {
		s.onFreed()
	}
	s.turn.Pass()
	s.lifecycle.life.Exit()
}

// run starts a hook, waits for its end, and discards its result.
func (s *slot) run(ctx context.Context, h Hook) error {
	run, err := s.start(ctx, h.Call(ctx, s.call.ID))
	if err == nil {
		_, err = s.finish(ctx, h.Name, run)
	}
	return err
}

// start hands a hook to the worker.
func (s *slot) start(ctx context.Context, inv driver.Invocation) (driver.Running, error) {
	if s.stopped != nil && !pool.IsDone(s.stopped) {
		return nil, errdefs.New(errdefs.WorkerHung, "an earlier hook of the session doesn't stop")
	}
	s.grant.BindSession(inv.Epoch, inv.Local)
	run, err := s.grant.Worker().Start(ctx, inv)
	if err != nil {
		return nil, NotStarted(ctx, s.grant, err)
	}
	return run, nil
}

// finish waits for the result of a hook. When ctx ends first, it cancels the hook.
func (s *slot) finish(ctx context.Context, hook string, run driver.Running) ([]byte, error) {
	result, err := calls.ReadHookResult(ctx, run)
	if err == nil {
		return result, nil
	}
	return nil, s.fail(ctx, hook, run, err)
}

// fail returns the caller's error for a hook that has failed or was cancelled. If the hook still runs, it keeps the
// slot.
func (s *slot) fail(ctx context.Context, hook string, run driver.Running, err error) error {
	s.grant.NoteCrash(err)
	err = hookFailed(hook, s.grant, err)
	if !pool.IsDone(run.Done()) {
		s.keep(ctx, run, func() {})
	}
	return err
}

// keep gives the slot to a hook that goes on without its caller. await runs first, in the background, and returns
// once the hook has ended or is cancelled. The worker of a hook that doesn't stop then is killed, as for a call.
func (s *slot) keep(ctx context.Context, run driver.Running, await func()) {
	life, stopped := s.lifecycle.life, make(chan struct{})
	s.stopped = stopped
	if s.turn != nil {
		_ = life.Enter(lifetime.Always) // It can't fail.
		s.turn = s.turn.giveAway()
	} else {
		s.sharers.Add(1)
	}
	life.Go(func() {
		defer close(stopped)
		defer s.release()
		await()
		if !pool.IsDone(run.Done()) {
			s.grant.Reclaim(ctx, run, s.call.Tool, s.locate)
		}
		<-run.Done()
		if ender, ok := run.(driver.Ender); ok && ender.End() != nil { // Its exception may taint the worker.
			s.grant.Pool().CheckException(s.grant.Member(), errdefs.Of(ender.End()))
		}
	})
}

// awaitStop waits for a hook that was cancelled. It has CancelGrace. Then the other calls of its worker have
// NeighbourGrace, and the worker is killed. A process that hangs in the kernel outlives even that.
func (s *slot) awaitStop() {
	if s.stopped == nil {
		return
	}
	cfg := s.grant.Pool().Config()
	t := time.NewTimer(cfg.CancelGrace + max(cfg.NeighbourGrace, 0) + pool.KillWait)
	defer t.Stop()
	select {
	case <-s.stopped:
	case <-t.C:
	case <-s.lifecycle.life.Stopping():
	}
}

// untilCut returns a context for a hook that no caller waits for. The context also ends for the reasons that cancel a
// call: the session is terminated, the lease is lost, the host stops, or the pool is removed.
func (s *slot) untilCut(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	turn := s.turn
	s.lifecycle.life.Go(func() { cancel(s.lifecycle.awaitCut(ctx, s.grant.Pool(), turn)) })
	return ctx, func() { cancel(nil) }
}

// awaitCut returns why a hook is to be cancelled, or nil once ctx has ended.
func (l *Lifecycle) awaitCut(ctx context.Context, p *pool.Pool, turn *Turn) error {
	var poolIsRemoved <-chan struct{}
	if !l.life.IsOutdated(p.Name()) { // An upgrade cuts calls for the sake of hooks.
		poolIsRemoved = l.pools.CallsCut(p)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-turn.Terminated():
			return turn.WhyTerminated()
		case <-turn.LeaseOver():
			if turn.LostLease() {
				return driver.NoLease()
			}
		case <-l.life.Stopping():
			return driver.Draining()
		case <-poolIsRemoved:
			return poolset.Removed(p)
		}
	}
}

func (s *slot) locate(err error) *errdefs.Error {
	return errdefs.Locate(err, errdefs.Where{
		Node: s.lifecycle.cfg.Node, Pool: s.grant.Pool().Name(), Session: string(s.session), Tool: names.Cut(s.call.Tool), Call: s.call.ID,
	})
}

// NotStarted adds the worker to the error of a call or a hook that couldn't be started. When the error says that
// the worker has crashed, it also has the worker killed: its lane may be gone while its process lives.
func NotStarted(ctx context.Context, g *pool.Grant, err error) error {
	if errdefs.FromContext(err) {
		return errdefs.Ended(ctx, "while the call was handed to its worker")
	}
	e := errdefs.Locate(err, errdefs.Where{Worker: string(g.Member().ID())})
	if e.Reason == errdefs.WorkerCrashed {
		g.Discard(ctx, e)
	}
	return e
}

// hookFailed is the error of a call whose hook has failed. The call itself hasn't run.
func hookFailed(hook string, g *pool.Grant, err error) error {
	e := *errdefs.Of(err)
	g.Pool().CheckException(g.Member(), &e)
	if hook != loadHook { // That is the SDK's own, and its errors say what they are about.
		e.Message = driver.HookMethod(hook) + ": " + e.Message
	}
	e.MayHaveRun, e.Ran = false, false
	if hook != driver.HookOpen && hook != driver.HookRestore && hook != loadHook {
		return &e
	}
	e.Origin = errdefs.OriginHook
	const notRun = "the tool hasn't run" // Python's clients up to release f07f940c read these words.
	if !strings.Contains(e.Hint, notRun) {
		e.Hint = strings.TrimPrefix(e.Hint+"; "+notRun, "; ")
	}
	return &e
}
