package sessionmemory

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/session"
)

const (
	// awayWait is how long the dict of a session that has left this node is kept, if it may still be of use. The
	// close hook has 30 s, and a session that was away for want of a lease may come back.
	awayWait = 35 * time.Second
	// sealAfter is how long a session is idle before its record says that nothing is unsaved. The loss of its
	// host is then no loss for the session. The price is a write before its next call.
	sealAfter = 30 * time.Second
)

// A job is work on a dict that no caller waits for.
type job func(context.Context, *dict)

// look begins the jobs that are due. It blocks while maxJobs of them run.
func (k *Keeper) look(ctx context.Context, awake []*dict) {
	byWorker := map[*pool.Member][]*dict{}
	for _, d := range awake {
		byWorker[d.member] = append(byWorker[d.member], d)
	}
	for member, dicts := range byWorker {
		k.relieve(ctx, member, dicts)
	}
	for member, dicts := range byWorker {
		isDead, now := hasEnded(member), time.Now()
		for _, d := range dicts {
			if work := k.jobFor(d, now, isDead); work != nil {
				k.runJob(ctx, d, work)
			}
		}
	}
}

// jobFor returns the job that is due for a dict, or nil. isDead says that the dict's worker has ended.
func (k *Keeper) jobFor(d *dict, now time.Time, isDead bool) job {
	s, settings := d.entry.Load(), d.settings()
	at := s.State()
	if !at.Open() {
		if k.isAbandoned(d, s, now) {
			return k.forget
		}
		return nil
	}
	d.awaySince = time.Time{}
	use := s.Use(now)
	isIdle := use.Running+use.Waiting == 0
	isLost := isDead || d.isMissing.Load()
	switch {
	case !isLost && isIdle && d.isDue(now, settings.Interval):
		return k.saveIdle
	case d.isPostponed(now):
	case isLost:
		return k.noteLoss
	case isIdle && settings.SleepAfter > 0 && now.Sub(use.UsedAt) >= settings.SleepAfter && d.maySleep():
		return k.sleep
	case isIdle && now.Sub(use.UsedAt) >= sealAfter && !d.isSealed.Load() && !settings.Sync && !at.Record.Local():
		return k.sealIdle
	}
	return nil
}

func (k *Keeper) runJob(ctx context.Context, d *dict, work job) {
	if d.hasJob.Load() {
		return
	}
	select {
	case k.jobs <- struct{}{}:
	case <-ctx.Done():
		return
	}
	k.Go(func() {
		defer func() { <-k.jobs }()
		d.runAlone(ctx, work)
	})
}

// runAlone runs a job, unless the dict has one.
func (d *dict) runAlone(ctx context.Context, work job) {
	if !d.hasJob.Swap(true) {
		defer d.hasJob.Store(false)
		work(ctx, d)
	}
}

// saveIdle takes the checkpoint of a session that runs no call. For any other, Ended does that.
func (k *Keeper) saveIdle(ctx context.Context, d *dict) {
	if s := d.entry.Load(); s.TakeIfFree() {
		k.saveOrPostpone(ctx, s, d)
	}
}

// sealIdle seals the dict of a session that runs no call.
func (k *Keeper) sealIdle(ctx context.Context, d *dict) {
	s := d.entry.Load()
	if !s.TakeIfFree() {
		return
	}
	defer s.PassUnused()
	if d.isClean() && !s.Busy() && k.Seal(ctx, s) != nil {
		d.postpone()
	}
}

// noteLoss records what is lost with a dict, so that any later host can tell the session.
func (k *Keeper) noteLoss(ctx context.Context, d *dict) {
	if k.unloadAtRest(ctx, d) != nil {
		d.postpone()
	}
}

// isAbandoned reports whether nothing needs the dict of a session that has ended or left this node.
func (k *Keeper) isAbandoned(d *dict, s *session.Entry, now time.Time) bool {
	if k.Sessions.Find(d.id) == s { // Its close hook still runs.
		return false
	}
	if d.awaySince.IsZero() {
		d.awaySince = now
	}
	row, _ := k.Registry.Row(d.id)
	var wait time.Duration
	switch {
	case row.Stay == d.stay && !row.Asleep, row.Exists() && d.hasHooks():
		wait = awayWait
	case d.hasHooks():
		wait = session.CloseHookWait
	}
	return now.Sub(d.awaySince) >= wait
}

// forget has a worker drop an abandoned dict.
func (k *Keeper) forget(ctx context.Context, d *dict) {
	m, _ := k.lockDict(ctx, d)
	if m == nil {
		return
	}
	isBack := d.entry.Load().State().Open()
	if !isBack {
		m.dict.Store(nil)
	}
	m.unlock()
	if !isBack {
		d.drop(ctx)
	}
}

// Reattached has the worker of an earlier host drop the dicts that no session here names. It doesn't block.
func (k *Keeper) Reattached(w driver.Worker) {
	if k.Registry == nil || len(k.Registry.Rows()) == 0 {
		return
	}
	k.Go(func() {
		stays, err := list(k.life, w)
		// A dict that is being loaded isn't recorded yet, and a session may still come to this node.
		if err != nil || len(stays) == 0 || !pool.Sleep(k.life, awayWait) || k.Registry.Consistent(k.life) != nil {
			return
		}
		for id, stay := range stays {
			row, _ := k.Registry.Row(id)
			if d := k.dictOf(id); (d == nil || d.stay != stay) && (row.Stay != stay || k.Sessions.Find(id) == nil) {
				drop(k.life, w, id, stay)
			}
		}
	})
}
