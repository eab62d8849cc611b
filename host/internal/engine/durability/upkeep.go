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

// look starts the background jobs that are due for the dicts of the given workers. It doesn't block.
func (k *Keeper) look(ctx context.Context, members []*pool.Member) {
	k.isHurried.Store(len(members) > 0 && k.store.IsMajorityEnding())
	k.evictLingering(ctx, k.mayLinger(members))
	hasDicts := make(map[*pool.Member]bool, len(members))
	for _, member := range members {
		hasDicts[member] = true
		k.relieve(ctx, member)
		if jobs := k.jobsOf(member); !jobs.isLooking.Swap(true) {
			k.lifetime.Go(func() {
				defer jobs.isLooking.Store(false)
				k.lookAt(ctx, member, jobs)
			})
		}
	}
	k.workers.Range(func(key, _ any) bool {
		if member, _ := key.(*pool.Member); !hasDicts[member] {
			k.workers.Delete(member)
		}
		return true
	})
}

// lookAt starts the jobs of those of a worker's dicts that are due. The worker's end, new settings and a hurry make all due.
func (k *Keeper) lookAt(ctx context.Context, member *pool.Member, jobs *workerJobs) {
	isDead, config := poolset.WorkerHasEnded(member), member.Pool().Config()
	if isDead || config != jobs.config || k.isHurried.Load() {
		for _, d := range k.agenda.dictsOf(member) {
			k.agenda.lookSoon(d)
		}
	}
	jobs.config = config
	for _, d := range k.agenda.take(member, time.Now()) {
		k.confirmAttached(ctx, d)
		now := time.Now()
		if work := k.jobFor(d, now, isDead); work != nil {
			k.agenda.lookSoon(d)
			k.runJob(ctx, d, work)
		} else {
			k.agenda.plan(d, d.nextLook(now))
		}
	}
}

// nextLook returns the earliest time at which jobFor can find a job, if it has found none at now and no event makes the
// dict due. Only an idle session whose dict is settled waits beyond the next look.
func (d *dict) nextLook(now time.Time) time.Time {
	s := d.session()
	use := s.Use(now)
	if !s.State().IsOpen || use.Running+use.Waiting > 0 || !d.isSettled(now) {
		return now
	}
	next := d.checkedAt.Add(checkEvery)
	for _, idle := range []time.Duration{sealAfter, d.settings().SleepAfter} {
		if at := use.UsedAt.Add(idle); at.After(now) && at.Before(next) {
			next = at
		}
	}
	return next
}

// jobFor returns the job that is due for a dict, or nil. isDead says that the dict's worker has ended. Each time that
// jobFor waits for must be known to nextLook.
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
		m.clearDict()
	}
	m.unlock()
	if !isBack {
		d.drop(ctx)
	}
}
