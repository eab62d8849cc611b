package host

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/outcome"
	"github.com/snakepit-go/snakepit/host/internal/sessionmemory"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/session"
	"github.com/snakepit-go/snakepit/internal/callread"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// UseMemoryStore gives the host the store for the memory of sessions. Package embed calls it before Run.
func (h *Host) UseMemoryStore(store checkpoint.Store) { h.memory.UseStore(store) }

// newMemoryKeeper makes the keeper of sessions' memory, and adds the built-in tools by which workers reach it.
func (h *Host) newMemoryKeeper() *sessionmemory.Keeper {
	engine := sessionmemory.Engine{
		Sessions: h.sessions, Log: h.log, Go: h.work.Go, AsCall: h.background, LeaveHome: h.leaveHomeToSleep,
		AwaitResumed: h.callIDs.AwaitAllResumed, RunsResumed: h.callIDs.RunsResumed,
		Member: func(id driver.WorkerID) *pool.Member {
			_, m := h.worker(id)
			return m
		},
	}
	if r, ok := h.cfg.Registry.(interface {
		driver.StateRegistry
		Memories() checkpoint.Registry
	}); ok {
		engine.Registry, engine.States = r.Memories(), r
	}
	keeper := sessionmemory.New(engine)
	h.tools.builtIn(driver.Tool{Name: sessionmemory.OpenTool, Description: "Says where the memory of the calling tool's session is."}, keeper.Open)
	h.tools.builtIn(driver.Tool{Name: sessionmemory.HoldTool, Description: "Records that the calling worker has its session's memory."}, keeper.Hold)
	return keeper
}

// resumeWorker takes over what a reattached worker has kept.
func (h *Host) resumeWorker(kept pool.Kept) {
	h.memory.Reattached(kept.ID, kept.Worker)
	h.callIDs.Resume(kept)
}

// loadMemory has the call's worker load the session's memory if that is due, as runOpenHook runs a hook.
//
// The load outlasts its call. A cancel could leave an import half done or get the worker killed, and a caller
// with a short deadline would never wake a large session.
func (c *Call) loadMemory(ctx context.Context, turn *session.Turn, g *pool.Grant) (*attempt, error) {
	if !turn.MemoryDue() {
		return nil, nil
	}
	if err := c.host.memory.AwaitMove(ctx, turn.Entry(), g); err != nil {
		return nil, err
	}
	hook := session.Hook{Name: sessionmemory.LoadHook, Session: turn.Entry().ID()}
	hook.Epoch, hook.Local = turn.Terms()
	inv := hook.Call(ctx, c.id)
	inv.Deadline = time.Now().Add(g.Pool().Config().StartTimeout)
	run, err := g.Worker().Start(ctx, inv)
	if err != nil {
		return nil, c.notStarted(ctx, g, err)
	}
	_, err = callread.Result(ctx, run, nil)
	if err == nil || errdefs.ReasonOf(err) == errdefs.ToolNotFound { // That worker's SDK has no memory, so its tools use none.
		return nil, nil
	}
	if ctx.Err() != nil {
		err = errdefs.Ended(ctx, "while its session's memory was loaded, which goes on")
	}
	g.NoteCrash(err)
	err = hookFailed(hook.Name, g.Pool(), g.Member(), err)
	if pool.IsDone(run.Done()) {
		return nil, c.followMemory(ctx, turn, g, err)
	}
	return &attempt{call: c, run: run, grant: g, turn: turn, began: c.host.clock(), isHook: true, goesOnUntil: inv.Deadline}, err
}

// followMemory gives a session whose load has failed with err the worker that has its dict as its home, if the
// dict can't leave that worker. The session's calls can then run, and make the memory smaller.
func (c *Call) followMemory(ctx context.Context, turn *session.Turn, g *pool.Grant, err error) error {
	m := c.host.memory.StuckAt(turn.Entry(), g)
	if m == nil || g.IsAway() || turn.MoveHome(ctx, m) != nil {
		return err
	}
	return session.ErrHomeChanged
}

// session is the attempt's session on this node, or nil.
func (a *attempt) session() *session.Entry {
	id := cmp.Or(a.call.req.Session, a.readsSession)
	if a.turn != nil || id == "" {
		return a.turn.Entry()
	}
	return a.call.host.sessions.Find(id) // The call is one of an earlier host, or reads such a call.
}

// mayBeUnstored reports whether the attempt reads the result of an earlier host's call, which its session's memory may lack.
func (a *attempt) mayBeUnstored() bool {
	return a.readsInherited && a.call.host.memory.MayLackCalls(a.readsSession)
}

// awaitCheckpoint holds the end of a call back until its session's memory is stored, if the session asks for
// that. A tool's own error goes before that of the checkpoint.
func (a *attempt) awaitCheckpoint(ctx context.Context, s *session.Entry, m driver.Message, ended error) (driver.Message, error) {
	c := a.call
	var err error
	switch {
	case a.grant != nil && pool.IsDone(a.run.Done()):
		a.release()
		err = a.checkpoint.Wait(ctx)
	case a.place != nil && ended == nil:
		err = a.awaitInherited(ctx, s)
	}
	if err == nil || ended != nil {
		return m, ended
	}
	if m.Release != nil {
		m.Release()
	}
	return driver.Message{}, c.locate(err)
}

// awaitInherited waits until the memory of s has the call whose result the attempt reads, if an earlier host has run
// that call. s is nil if this node hasn't got the session.
func (a *attempt) awaitInherited(ctx context.Context, s *session.Entry) error {
	h := a.call.host
	if a.mayBeUnstored() {
		s = h.callIDs.AwaitSession(ctx, a.readsSession, func() bool { return h.runsElsewhere(ctx, a.readsSession) })
	}
	if s != nil {
		pending := h.memory.Inherited(s, a.call.ctx.deadline) //nolint:contextcheck // the checkpoint outlives its caller
		if err := pending.Wait(ctx); err != nil {
			return err
		}
	}
	switch {
	case !a.mayBeUnstored():
		return nil
	case ctx.Err() != nil:
		return outcome.HasBegun(errdefs.Ended(ctx, "while the checkpoint of the session's memory was awaited"))
	case pool.IsDone(h.stopping):
		return outcome.HasBegun(driver.Draining())
	}
	return sessionmemory.ErrLacksCall()
}

// leaveHomeToSleep is sessionmemory.Engine.LeaveHome.
func (h *Host) leaveHomeToSleep(ctx context.Context, s *session.Entry) (hasLeft bool, saveErr error) {
	_, home := h.worker(s.State().Record.Home)
	if home == nil {
		return true, nil
	}
	l := &leavingHome{host: h, member: home, mayStay: true}
	defer l.all.Wait()
	hasLeft = l.leave(ctx, s)
	return hasLeft, l.saveErr
}

// evacuateDraining takes the sessions' memory out of the workers that a host can't leave with their calls.
func (h *Host) evacuateDraining(ctx context.Context) {
	h.evacuate(ctx, slices.DeleteFunc(h.Workers(""), func(w pool.WorkerStatus) bool { return w.State != pool.WorkerDraining }))
}

// evacuate takes the sessions' memory out of workers that get no more calls.
func (h *Host) evacuate(ctx context.Context, workers []pool.WorkerStatus) {
	ctx, cancel := context.WithTimeout(ctx, checkpoint.SealTime(h.cfg.ShutdownTimeout))
	defer cancel()
	for _, w := range workers {
		if _, m := h.worker(w.ID); m != nil {
			h.memory.Evacuate(ctx, m)
		}
	}
}

// sealMemory takes the last checkpoints of a host that stops.
func (h *Host) sealMemory(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checkpoint.SealTime(h.cfg.ShutdownTimeout))
	defer cancel()
	h.memory.SealAll(ctx)
}
