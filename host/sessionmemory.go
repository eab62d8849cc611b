package host

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessionmemory"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/session"
	"github.com/snakepit-go/snakepit/internal/callread"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// minSealTime is what the last checkpoints of a host that stops may take, unless ShutdownTimeout is longer.
const minSealTime = 30 * time.Second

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
	h.callIDs.Resume(kept)
	h.memory.Reattached(kept.Worker)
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
		return nil, err
	}
	return &attempt{call: c, run: run, grant: g, turn: turn, began: c.host.clock(), isHook: true, goesOnUntil: inv.Deadline}, err
}

// session is the attempt's session on this node, or nil.
func (a *attempt) session() *session.Entry {
	id := cmp.Or(a.call.req.Session, a.readsSession)
	if a.turn != nil || id == "" {
		return a.turn.Entry()
	}
	return a.call.host.sessions.Find(id) // The call is one of an earlier host, or reads such a call.
}

// awaitCheckpoint holds the end of a call back until its session's memory is stored, if the session asks for
// that. A tool's own error goes before that of the checkpoint.
func (a *attempt) awaitCheckpoint(ctx context.Context, s *session.Entry, m driver.Message, ended error) (driver.Message, error) {
	c := a.call
	var pending *sessionmemory.Pending
	switch {
	case a.grant != nil && pool.IsDone(a.run.Done()):
		a.release()
		pending = a.checkpoint
	case a.place != nil && ended == nil:
		pending = c.host.memory.Inherited(s, c.ctx.deadline) //nolint:contextcheck // the checkpoint outlives its caller
	}
	err := pending.Wait(ctx)
	if err == nil || ended != nil {
		return m, ended
	}
	if m.Release != nil {
		m.Release()
	}
	return driver.Message{}, c.locate(err)
}

// leaveHomeToSleep is sessionmemory.Engine.LeaveHome.
func (h *Host) leaveHomeToSleep(ctx context.Context, s *session.Entry) bool {
	_, home := h.worker(s.State().Record.Home)
	if home == nil {
		return true
	}
	l := &leavingHome{host: h, member: home}
	defer l.all.Wait()
	return l.leave(ctx, s)
}

// evacuatePool takes the sessions' memory out of the workers of a pool that is removed.
func (h *Host) evacuatePool(ctx context.Context, p *pool.Pool) {
	ctx, cancel := context.WithTimeout(ctx, max(h.cfg.ShutdownTimeout, minSealTime))
	defer cancel()
	for _, w := range p.Workers() {
		if m := p.Find(w.ID); m != nil {
			h.memory.Evacuate(ctx, m)
		}
	}
}

// sealMemory takes the last checkpoints of a host that stops.
func (h *Host) sealMemory(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, max(h.cfg.ShutdownTimeout, minSealTime))
	defer cancel()
	h.memory.SealAll(ctx)
}
