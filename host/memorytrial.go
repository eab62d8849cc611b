package host

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// trialLinger is how long a trial's worker waits for the next session that moves to its pool.
const trialLinger = 2 * time.Second

// memoryTrial has a worker with a pool's code, outside that pool, load the checkpoints of sessions that are to move there. One move
// at a time holds it.
type memoryTrial struct {
	host     *Host
	pool     *pool.Pool
	tools    *pool.Toolset // the pool's when the trial was made; a new worker of the pool, which may have new code, replaces it
	loads    *durability.Trial
	worker   driver.Worker // nil: none was started
	isBroken bool          // a load has failed, and may have left the worker in any state
}

// trialOf takes over the trial of the previous move if that has the pool's code, and otherwise makes one.
func (h *Host) trialOf(ctx context.Context, p *pool.Pool) *memoryTrial {
	select {
	case spare := <-h.spareTrial:
		if spare.pool == p && spare.tools == p.Tools() {
			return spare
		}
		spare.stop(ctx)
	default:
	}
	return &memoryTrial{host: h, pool: p, tools: p.Tools(), loads: h.sessions.Memory.NewSingleTrial(h)}
}

// offer leaves the trial to the next move, and stops its worker if none comes soon.
func (t *memoryTrial) offer(ctx context.Context) {
	linger := func() {
		select {
		case t.host.spareTrial <- t:
			return
		case <-time.After(trialLinger):
		case <-t.host.life.Draining():
		}
		t.stop(ctx)
	}
	isSpent := t.isBroken || t.pool.Config().Settings.PerSession // There, no two sessions may share a process.
	if t.worker == nil || isSpent || !t.host.life.Background(linger) {
		t.stop(ctx)
	}
}

// start does nothing if the worker runs. The worker does without a GPU if the pool's workers have them all.
func (t *memoryTrial) start(ctx context.Context) (err error) {
	if t.worker != nil {
		return nil
	}
	conf, launcher := t.pool.Config(), t.host.cfg.Launcher
	spec := driver.Spec{Pool: conf.Name, Command: conf.Command, Settings: conf.Settings, Timeout: conf.StartTimeout}
	w, err := launcher.Launch(ctx, adaptercode.TrialSpec(spec), t.loads)
	if _, lacksGPU := errors.AsType[adaptercode.ShortageError](err); lacksGPU {
		w, err = launcher.Launch(ctx, adaptercode.TrialSpec(adaptercode.WithoutDevices(spec)), t.loads)
	}
	if err != nil {
		return errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since no worker with the code of pool %s has started to try its memory", conf.Name)
	}
	t.worker = w
	return nil
}

func (t *memoryTrial) load(ctx context.Context, session driver.SessionID) error {
	if !t.host.sessions.Memory.HasCheckpoint(session) {
		return nil
	}
	if err := t.start(ctx); err != nil {
		return err
	}
	isOfCode, err := t.loads.Load(ctx, t.worker, session)
	t.isBroken = err != nil
	switch {
	case err == nil:
		return nil
	case !isOfCode || ctx.Err() != nil:
		return errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since its memory couldn't be tried")
	}
	e := errdefs.New(errdefs.Conflict, "the session stays, since pool %s can't load its memory: %s", t.pool.Name(), errdefs.MessageOf(err))
	e.Hint = "give that pool the missing classes, or convert the memory in on_memory_migrate (`snakepit manual sessions`)"
	return e
}

func (t *memoryTrial) stop(ctx context.Context) {
	if t.worker == nil {
		return
	}
	if err := t.worker.Stop(context.WithoutCancel(ctx)); err != nil {
		t.host.log.Warn("a trial worker couldn't be stopped", "pool", t.pool.Name(), "error", err)
	}
}
