package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

const (
	// awayWait is how long a worker keeps the dict of a session that has left this node. The session's close hook may need
	// the dict for 30 s, and a session that left because this node lost its lease may come back.
	awayWait = 35 * time.Second
	// sealAfter is how long a session is idle before its record is marked as Asleep. The mark proves that the checkpoint
	// is complete, so no loss is reported to the session if the host dies later. The price is one write to the registry
	// before the session's next call.
	sealAfter = 30 * time.Second
	// checkEvery is how often checkForLoss reads a dict's record.
	checkEvery = 10 * time.Second
)

// look starts the background jobs that are due for the given dicts. It doesn't block.
func (k *Keeper) look(ctx context.Context, awake []*dict) {
	k.isHurried.Store(len(awake) > 0 && k.store.IsMajorityEnding())
	k.evictLingering(ctx, awake)
	byWorker := map[*pool.Member][]*dict{}
	for _, d := range awake {
		byWorker[d.member] = append(byWorker[d.member], d)
	}
	for member, dicts := range byWorker {
		k.relieve(ctx, member, dicts)
		if isLooking := &k.jobsOf(member).isLooking; !isLooking.Swap(true) {
			k.lifetime.Go(func() {
				defer isLooking.Store(false)
				k.lookAt(ctx, member, dicts)
			})
		}
	}
	k.workers.Range(func(key, _ any) bool {
		if member, _ := key.(*pool.Member); byWorker[member] == nil {
			k.workers.Delete(member)
		}
		return true
	})
}

func (k *Keeper) lookAt(ctx context.Context, member *pool.Member, dicts []*dict) {
	isDead := poolset.WorkerHasEnded(member)
	for _, d := range dicts {
		k.confirmAttached(ctx, d)
		if work := k.jobFor(d, time.Now(), isDead); work != nil {
			k.runJob(ctx, d, work)
		}
	}
}

// jobFor returns the job that is due for a dict, or nil. isDead says that the dict's worker has ended.
func (k *Keeper) jobFor(d *dict, now time.Time, isDead bool) job {
	s, settings := d.session(), d.settings()
	at := s.State()
	if !at.IsOpen {
		if k.isAbandoned(d, s, now) {
			return k.forget
		}
		return nil
	}
	d.awaySince = time.Time{}
	k.checkForLoss(d, now)
	use := s.Use(now)
	isIdle := use.Running+use.Waiting == 0
	isLost := isDead || d.is(dictMissing)
	idleBeforeSeal := sealAfter
	// In a sync pool, only the changes of calls that haven't asked for the memory wait for the interval.
	isTracked := d.askers.areTracked.Load()
	if settings.Sync && (!isTracked || d.hasUnsavedCalls()) {
		settings.Interval = 0
	}
	if k.isHurried.Load() {
		settings.Interval, settings.SleepAfter, idleBeforeSeal = 0, time.Nanosecond, 0
	}
	switch {
	case !isLost && (isIdle || isTracked) && d.isDue(now, settings.Interval) && !d.askers.areRunning():
		return k.saveIdle
	case !isLost && k.shouldMoveForRoom(d, now):
		return k.moveForRoom
	case d.isPostponed(now):
	case isLost:
		return k.noteLoss
	// A session with local availability never sleeps, since its next call must work without the registry.
	case at.Record.Local():
	case isIdle && settings.SleepAfter > 0 && now.Sub(use.UsedAt) >= settings.SleepAfter && d.maySleep() && !k.lingers(d):
		return k.sleepUnlessLingering
	case isIdle && now.Sub(use.UsedAt) >= idleBeforeSeal && !d.is(dictSealed) && !settings.Sync:
		return k.sealIdle
	}
	return nil
}

// checkForLoss makes a new checkpoint due if the store has found that no node has the dict's last checkpoint.
func (k *Keeper) checkForLoss(d *dict, now time.Time) {
	if now.Sub(d.checkedAt) < checkEvery {
		return
	}
	d.checkedAt = now
	if row, _ := k.records.Row(d.id); slices.Contains(row.Nodes, checkpoint.NoNode) {
		k.noteMissingFiles(d)
	}
}

// saveIdle takes a checkpoint of a dict that no call uses. For busy sessions, Keeper.Ended starts the checkpoints.
func (k *Keeper) saveIdle(ctx context.Context, d *dict) {
	done, ok := k.admitCheckpoint(d)
	if !ok {
		return
	}
	defer done()
	if d.askers.areTracked.Load() {
		d.postponeAfter(k.saveBesideCalls(ctx, d, d.counted()))
	} else if s := d.session(); s.TakeIfFree() {
		k.saveOrPostpone(ctx, s, d)
	}
}

// sealIdle seals the dict of a session that runs no call.
func (k *Keeper) sealIdle(ctx context.Context, d *dict) {
	s := d.session()
	if !k.sessions.TakeIfIdle(ctx, s) {
		return
	}
	defer s.PassUnused()
	m, _ := k.lockDict(ctx, d)
	if m == nil {
		return
	}
	defer m.unlock()
	if d.isClean() && m.sealClean(ctx, d) != nil {
		d.postpone()
	}
}

// noteLoss records in the registry how many calls were lost with a dict, so that any later host can tell the session.
func (k *Keeper) noteLoss(ctx context.Context, d *dict) {
	if k.unloadAtRest(ctx, d) != nil {
		d.postpone()
	}
}

// isAbandoned reports whether the dict of a session that has ended or left this node can be dropped now.
func (k *Keeper) isAbandoned(d *dict, s Session, now time.Time) bool {
	if k.sessions.Find(d.id) == s { // The session's close hook is still running.
		return false
	}
	if d.awaySince.IsZero() {
		d.awaySince = now
	}
	row, _ := k.records.Row(d.id)
	var wait time.Duration
	switch {
	case row.Stay == d.stay && !row.Asleep, row.Exists() && d.hasHooks():
		wait = awayWait
	case d.hasHooks():
		wait = k.closeHookWait
	}
	return now.Sub(d.awaySince) >= wait
}

// forget has a worker drop an abandoned dict.
func (k *Keeper) forget(ctx context.Context, d *dict) {
	m, _ := k.lockDict(ctx, d)
	if m == nil {
		return
	}
	isBack := d.session().State().IsOpen
	if !isBack {
		m.dict.Store(nil)
	}
	m.unlock()
	if !isBack {
		d.drop(ctx)
	}
}
