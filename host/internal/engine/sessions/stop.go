package sessions

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// minStopHookRun is the least time that the stop hooks get, even if calls have used up ShutdownTimeout.
const minStopHookRun = 5 * time.Second

// EndResources runs the save hooks and the stop hooks of the sessions whose homes are about to end with their pool or host.
func (l *Lifecycle) EndResources(ctx context.Context, workers []poolstatus.Worker, timeLeft time.Duration) {
	l.expectSaves(workers)
	l.saveAhead(ctx, workers)
	ctx, cancel := context.WithTimeout(ctx, max(timeLeft, minStopHookRun))
	defer cancel()
	var homes sync.WaitGroup
	for m := range l.membersOf(workers) {
		if isCapable(m, capableStop) || m.HasHook(driver.HookSave) {
			homes.Go(func() { l.endResourcesAt(ctx, m) })
		}
	}
	homes.Wait()
}

func (l *Lifecycle) endResourcesAt(ctx context.Context, m *pool.Member) {
	all := l.AtHome(m)
	for _, s := range all {
		// One session's hook may crash the worker before the other sessions' hooks have run, so mark all sessions first.
		if !s.Busy() && !poolset.WorkerHasEnded(m) {
			l.Memory.NoteLastHook(s.Durable(), durability.HookExpected)
		}
	}
	for _, s := range all {
		at := s.State()
		if !at.IsAt(m) || l.Owns(at.Record) != nil { // The session has left m meanwhile, or this node may no longer write to it.
			continue
		}
		why := ForStop
		if s.hasSavedForStop() {
			why.save = saveSkipped
		}
		if _, err := l.Depart(ctx, s.id, why); err != nil {
			l.noteSkippedStop(s, m, err)
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// noteSkippedStop logs a stop hook that couldn't start on a worker that is about to end. If the worker is dead, it also
// records the hook as missed. A live worker needs no such record, since its last checkpoint says which resources haven't
// ended.
func (l *Lifecycle) noteSkippedStop(s *Entry, home *pool.Member, err error) {
	l.logNotTold(s.id, home, err)
	if errdefs.ReasonOf(err) == errdefs.WorkerCrashed || poolset.WorkerHasEnded(home) {
		l.Memory.NoteLastHook(s.Durable(), durability.HookMissed)
	}
}

// EmptyPool waits for the calls of a removed pool to finish, and cancels those that exceed ShutdownTimeout. It runs the
// sessions' stop hooks, and takes the sessions' memory out of the pool's workers.
func (l *Lifecycle) EmptyPool(ctx context.Context, p *pool.Pool) {
	isIdle := poolset.AwaitIdle(ctx, p, l.cfg.ShutdownTimeout)
	l.EndResources(ctx, p.Workers(), l.cfg.ShutdownTimeout)
	if !isIdle {
		l.cutCalls(ctx, p)
	}
	l.saveTheRest(ctx, p.Workers())
	l.markMissedSaves(ctx, p)
	l.Evacuate(ctx, p.Workers())
}

// cutCalls cancels the calls of a removed pool, since a session gets no checkpoint while its call runs. If a cancelled
// tool doesn't stop, its worker is killed, so cutCalls saves the other sessions of each worker first.
func (l *Lifecycle) cutCalls(ctx context.Context, p *pool.Pool) {
	p.CloseWith(func() *errdefs.Error { return poolset.Removed(p) })
	saving, cancel := l.withSealTime(ctx)
	defer cancel()
	l.Memory.EvacuateNeighbours(saving, l.membersOf(p.Workers()))
	if busy := p.Status().Busy; busy > 0 {
		l.log.Warn("calls are cut short", "pool", p.Name(), "busy_workers", busy, "after", l.cfg.ShutdownTimeout)
	}
	l.pools.CutCalls(p)
	poolset.AwaitIdle(ctx, p, p.Config().CancelGrace)
}

// Evacuate takes the sessions' memory out of workers that get no more calls.
func (l *Lifecycle) Evacuate(ctx context.Context, workers []poolstatus.Worker) {
	ctx, cancel := l.withSealTime(ctx)
	defer cancel()
	l.Memory.EvacuateAll(ctx, l.membersOf(workers))
}

// SealMemory takes the last checkpoints of a host that stops. It goes beyond their usual time while they succeed, as far as
// timeForSaves allows. If the time runs out, the remaining sessions go on from their earlier checkpoints, as after a lost machine.
func (l *Lifecycle) SealMemory(ctx context.Context) {
	sealTime := checkpoint.SealTime(l.cfg.ShutdownTimeout)
	ctx, cancel := context.WithTimeout(ctx, sealTime+l.timeForSaves())
	defer cancel()
	workers := durability.WorkerEnds
	if l.life.IsLeaving() {
		workers = durability.WorkerStays
	} else {
		l.saveTheRest(ctx, l.pools.Workers(""))
		l.markMissedSaves(ctx, nil)
	}
	stalled := time.AfterFunc(sealTime, cancel)
	defer stalled.Stop()
	l.Memory.SealAll(ctx, workers, func() { stalled.Reset(sealTime) })
}

// withSealTime returns a context with the time limit for one round of last checkpoints.
func (l *Lifecycle) withSealTime(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, checkpoint.SealTime(l.cfg.ShutdownTimeout))
}

func (l *Lifecycle) membersOf(workers []poolstatus.Worker) map[*pool.Member]bool {
	members := map[*pool.Member]bool{}
	for _, w := range workers {
		if m := l.pools.Member(w.ID); m != nil {
			members[m] = true
		}
	}
	return members
}
