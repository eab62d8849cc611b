package sessions

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// slot holds one grant of a worker, and runs a session's hooks in it one after the other. Every hook starts here.
//
// A cancelled hook may keep running for a while. Until the hook has stopped or its worker is killed, the hook keeps the
// grant and the call's turn, and a stop of the host waits for it. The hook's caller doesn't wait, unless it calls
// awaitStop.
//
// Hooks report nothing to the circuit breaker. Otherwise the successes of an open hook would hide a tool that crashes
// every worker.
type slot struct {
	lifecycle *Lifecycle
	grant     *pool.Grant
	session   driver.SessionID
	call      Call

	turn    *Turn  // the call's turn, if the slot borrows a call's grant; see slotOfCall
	listed  *Entry // if set, the worker is killed when this node loses ownership of this session
	onFreed func() // called after the grant is released; may be nil

	sharers atomic.Int32  // how many cancelled hooks still run in the slot
	stopped chan struct{} // closed when the latest hook that outlasted its caller has stopped; nil: no hook has outlasted its caller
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
	isLast    bool   // the request is granted even if the pool is closed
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

// IsKeptByHook reports whether a hook that outlasted its call has taken over the call's turn t and grant. If so, the hook
// releases both, and t.Pass does nothing. The call must not ask for another worker.
func IsKeptByHook(t *Turn) bool { return t != nil && t.holding == givenAway }

// release frees the slot. If a cancelled hook still runs in it, the slot is freed when that hook has stopped.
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
func (s *slot) start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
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
func (s *slot) finish(ctx context.Context, hook string, run driver.Run) ([]byte, error) {
	result, err := calls.ReadHookResult(ctx, run)
	if err == nil {
		return result, nil
	}
	return nil, s.fail(ctx, hook, run, err)
}

// fail returns the caller's error for a hook that has failed or was cancelled. A hook that still runs keeps the slot until
// it stops.
func (s *slot) fail(ctx context.Context, hook string, run driver.Run, err error) error {
	s.grant.NoteCrash(err)
	err = hookFailed(hook, s.grant, err)
	if !pool.IsDone(run.Done()) {
		s.keep(ctx, run, func() {})
	}
	return err
}

// keep gives the slot to a hook that keeps running after its caller has returned. In the background, keep calls await,
// which must return once the hook has ended or is cancelled. If a cancelled hook doesn't stop, its worker is killed, as
// for a call.
func (s *slot) keep(ctx context.Context, run driver.Run, await func()) {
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
		if err := run.End(); err != nil { // The hook's exception may taint the worker.
			s.grant.Pool().CheckException(s.grant.Member(), errdefs.Of(err))
		}
	})
}

// awaitStop waits for a cancelled hook to stop, if there is one. The hook gets CancelGrace, then the worker's other calls
// get NeighbourGrace, and then the worker is killed. awaitStop gives up KillWait later, since a process that hangs in the
// kernel survives the kill.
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

// awaitCut blocks until a hook must be cancelled, and returns the cause. It returns nil if ctx ends first.
func (l *Lifecycle) awaitCut(ctx context.Context, p *pool.Pool, turn *Turn) error {
	var poolIsRemoved <-chan struct{}
	if !l.life.IsOutdated(p.Name()) { // An upgrade cancels an outdated pool's calls so that hooks can run, so hooks ignore that.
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

// NotStarted adds the worker's id to the error of a call or a hook that couldn't be started. If the error says that the
// worker has crashed, NotStarted also has the worker killed, since the process may still be alive after its lane has
// closed.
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

// hookFailed turns a hook's error into the error of the call that needed the hook. The call itself hasn't run.
func hookFailed(hook string, g *pool.Grant, err error) error {
	e := *errdefs.Of(err)
	g.Pool().CheckException(g.Member(), &e)
	if hook != loadHook { // The load hook belongs to the SDK, and its errors need no prefix.
		e.Message = driver.HookMethod(hook) + ": " + e.Message
	}
	e.MayHaveRun, e.Ran = false, false
	if hook != driver.HookOpen && hook != driver.HookRestore && hook != loadHook {
		return &e
	}
	if e.Origin != errdefs.OriginHook {
		e.Origin, e.InnerOrigin = errdefs.OriginHook, e.Origin
	}
	const notRun = "the tool hasn't run"
	if !strings.Contains(e.Hint, notRun) {
		e.Hint = strings.TrimPrefix(e.Hint+"; "+notRun, "; ")
	}
	return &e
}
