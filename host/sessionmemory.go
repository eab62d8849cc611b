package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// UseMemoryStore gives the host the store for the memory of sessions. Package embed calls it before Run.
func (h *Host) UseMemoryStore(store checkpoint.Store) { h.memory.UseStore(store) }

// newMemoryKeeper makes the keeper of sessions' memory, and adds the built-in tools by which workers reach it.
func (h *Host) newMemoryKeeper() *sessions.Keeper {
	engine := sessions.MemoryEngine{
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
	keeper := sessions.NewKeeper(engine)
	h.tools.builtIn(driver.Tool{Name: sessions.OpenTool, Description: "Says where the memory of the calling tool's session is."}, keeper.Open)
	h.tools.builtIn(driver.Tool{Name: sessions.HoldTool, Description: "Records that the calling worker has its session's memory."}, keeper.Hold)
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

// session is the attempt's session on this node, or nil.
func (a *attempt) session() *sessions.Entry {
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

// beginSleep is sessions.MemoryEngine.BeginSleep.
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

// leaveHomeToSleep is sessions.MemoryEngine.LeaveHome.
func (h *Host) leaveHomeToSleep(ctx context.Context, s *sessions.Entry) (hasLeft bool, saveErr error) {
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
// If the time runs out, the remaining sessions go on from their earlier checkpoints, as after a lost machine.
func (h *Host) sealMemory(ctx context.Context) {
	ctx, cancel := h.withSealTime(ctx)
	defer cancel()
	h.memory.SealAll(ctx, !h.leaving.Load())
}

// withSealTime bounds one round of last checkpoints.
func (h *Host) withSealTime(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, checkpoint.SealTime(h.cfg.ShutdownTimeout))
}
