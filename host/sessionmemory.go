package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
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
		Sessions: h.sessions, Log: h.log, Go: h.work.Go, AsCall: h.background, BeginSleep: h.beginSleep, LeaveHome: h.leaveHomeToSleep,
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
	h.memory.Reattached(kept.Worker)
	h.callIDs.Resume(kept)
}

// doubt is callids.Engine.Doubt.
func (h *Host) doubt(kept pool.Kept, call driver.KeptCall) callids.Doubt {
	if d := h.memory.Doubt(kept, call); d != nil {
		return d
	}
	return nil
}

// loadMemory has the call's worker load the session's memory if that is due, as runOpenHook runs a hook.
//
// The load outlasts its call. A cancel could leave an import half done or get the worker killed, and a caller
// with a short deadline would never wake a large session.
func (c *Call) loadMemory(ctx context.Context, turn *session.Turn, g *pool.Grant) (*attempt, error) {
	if turn == nil {
		return nil, nil
	}
	if !turn.MemoryDue() {
		g.NoteLoad(nil)
		return nil, nil
	}
	if err := c.host.memory.CheckLoad(turn.Entry()); err != nil {
		return nil, err
	}
	if err := c.host.memory.AwaitMove(ctx, turn.Entry(), g); err != nil {
		return nil, err
	}
	hook := turn.LoadHook(sessionmemory.LoadHook)
	inv := hook.Call(ctx, c.id)
	inv.Deadline = time.Now().Add(g.Pool().Config().StartTimeout)
	run, err := g.Worker().Start(ctx, inv)
	if err != nil {
		return nil, c.notStarted(ctx, g, err)
	}
	goesOn := &attempt{call: c, run: run, grant: g, turn: turn, began: c.host.clock(), isHook: true, goesOnUntil: inv.Deadline}
	select { // A read that meets the caller's deadline would cancel the run.
	case <-run.Done():
	case <-ctx.Done():
		c.host.watchLoad(ctx, turn.Entry(), g, run)
		err = hookFailed(hook.Name, g.Pool(), g.Member(), errdefs.Ended(ctx, "while its session's memory was loaded, which goes on"))
		return goesOn, err
	case <-time.After(time.Until(inv.Deadline)):
	}
	last, err := callread.Result(context.WithoutCancel(ctx), run, nil)
	if err == nil {
		turn.NoteLoaded(g, last.Payload)
	}
	g.NoteCrash(err)
	err = c.host.memory.LoadEnded(turn.Entry(), g, err)
	if err == nil || errdefs.ReasonOf(err) == errdefs.ToolNotFound { // That worker's SDK has no memory, so its tools use none.
		return nil, nil
	}
	err = hookFailed(hook.Name, g.Pool(), g.Member(), err)
	if pool.IsDone(run.Done()) {
		return nil, c.followMemory(ctx, turn, g, err)
	}
	return goesOn, err
}

// watchLoad tells the keeper how a load ends that its call has left.
func (h *Host) watchLoad(ctx context.Context, s *session.Entry, g *pool.Grant, run driver.Running) {
	h.work.Go(func() {
		ctx, cancel := h.untilStopping(context.WithoutCancel(ctx))
		defer cancel()
		last, err := callread.Result(ctx, run, nil)
		if err == nil {
			s.NoteLoaded(g.Member(), last.Payload)
		}
		_ = h.memory.LoadEnded(s, g, err) // No call waits for the error.
	})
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
	if a.turn != nil || a.call.req.Session == "" {
		return a.turn.Entry()
	}
	return a.call.host.sessions.Find(a.call.req.Session) // The call is one of an earlier host.
}

// awaitCheckpoint holds the end of a call back until its session's memory is stored, if the session asks for
// that. A tool's own error goes before that of the checkpoint.
func (a *attempt) awaitCheckpoint(ctx context.Context, m driver.Message, ended error) (driver.Message, error) {
	if a.grant == nil || !pool.IsDone(a.run.Done()) {
		return m, ended
	}
	a.release()
	err := a.checkpoint.Wait(ctx)
	if err == nil || ended != nil {
		return m, ended
	}
	if m.Release != nil {
		m.Release()
	}
	return driver.Message{}, a.call.locate(err)
}

// noteUnanswered tells the session's worker that the caller gets err, and no result. A tool's error or refusal has
// replaced none, and the worker might take the notice for that of an earlier call with the same id.
// Once this host takes no more work it tells nothing, since the next host may deliver the result.
func (a *attempt) noteUnanswered(err error) {
	if err == nil || a.grant == nil || isOfTool(err) || errdefs.ReasonOf(err) == errdefs.InvalidArguments {
		return
	}
	if s := a.session(); s.UsesMemory() && !a.isHook {
		a.call.host.memory.Unanswered(s, a.call.id)
	}
}

// beginSleep is sessionmemory.Engine.BeginSleep.
func (h *Host) beginSleep() (end func(), ok bool) {
	if h.gate.enter(onlyWhileOpen) != nil {
		return nil, false
	}
	if h.leaving.Load() {
		h.gate.leave()
		return nil, false
	}
	return h.gate.leave, true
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

// evacuate takes the sessions' memory out of workers that get no more calls.
func (h *Host) evacuate(ctx context.Context, workers []pool.WorkerStatus) {
	ctx, cancel := h.withSealTime(ctx)
	defer cancel()
	h.memory.EvacuateAll(ctx, h.membersOf(workers))
}

func (h *Host) membersOf(workers []pool.WorkerStatus) map[*pool.Member]bool {
	members := map[*pool.Member]bool{}
	for _, w := range workers {
		if _, m := h.worker(w.ID); m != nil {
			members[m] = true
		}
	}
	return members
}

// sealMemory takes the last checkpoints of a host that stops.
func (h *Host) sealMemory(ctx context.Context) {
	ctx, cancel := h.withSealTime(ctx)
	defer cancel()
	h.memory.SealAll(ctx, !h.leaving.Load())
}

// withSealTime bounds one round of last checkpoints.
func (h *Host) withSealTime(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, checkpoint.SealTime(h.cfg.ShutdownTimeout))
}
