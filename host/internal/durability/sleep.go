package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
)

const (
	// When a worker uses more than nearLimit of max_memory, its idle sessions go to sleep until it uses less than wellBelow
	// of it.
	nearLimit, wellBelow = 0.8, 0.7
	// minIdle keeps a session that is in use from going to sleep between two of its calls.
	minIdle = time.Second
)

// sleep takes a session out of its worker, unless it's in use.
func (k *Keeper) sleep(ctx context.Context, d *dict) { k.sleepIf(ctx, d, d.maySleep) }

// sleepUnlessLingering is the job for a session that has been idle for sleep_after. It leaves a dict that lingers in its
// worker.
func (k *Keeper) sleepUnlessLingering(ctx context.Context, d *dict) {
	k.sleepIf(ctx, d, func() bool { return d.maySleep() && !k.lingers(d) })
}

// sleepIf takes a checkpoint of an idle session, and then puts the session to sleep if maySleep returns true. The order
// matters, since only the checkpoint shows whether keys can't be pickled.
//
// A sleep runs the adapter's save and close hooks, as the replacement of a worker does. What they and the session's
// resources hold would otherwise refer to the objects of a dropped dict.
func (k *Keeper) sleepIf(ctx context.Context, d *dict, maySleep func() bool) {
	s := d.session()
	usedAt := s.Use(time.Now()).UsedAt
	if d.hasHooks() {
		hooked := k.jobsOf(d.member).hooked
		if hooked.Acquire(ctx, 1) != nil {
			return
		}
		defer hooked.Release(1)
	}
	if s.Use(time.Now()).UsedAt.After(usedAt) {
		return
	}
	if !k.sessions.TakeIfIdle(ctx, s) {
		return
	}
	defer s.PassUnused()
	if k.dictOf(d.id) != d { // The session has slept while this job waited, and may have a new dict by now.
		return
	}
	if k.saveWithTurnKept(ctx, d) != nil { // This comes first, because the hooks can't be taken back if it fails.
		d.postpone()
		return
	}
	if !maySleep() {
		return
	}
	k.departToSleep(ctx, s, d)
}

func (k *Keeper) departToSleep(ctx context.Context, s Session, d *dict) {
	isRefused, err := k.sessions.DepartToSleep(ctx, s, func() (hasCheckpoint bool, err error) {
		err = k.unloadAtRest(ctx, d)
		return err == nil && !d.isLost(), err
	})
	switch {
	case isRefused:
		d.keepAwake()
		k.log.Error("a session doesn't sleep before its next call, because its save hook has failed", "session", d.id, "error", err)
	case err != nil:
		d.postpone()
	}
}

// saveWithTurnKept takes a checkpoint of what is unsaved, for a caller that has the session's turn alone.
func (k *Keeper) saveWithTurnKept(ctx context.Context, d *dict) error {
	m, err := k.lockDict(ctx, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	k.noteMissingFiles(d)
	mayBePartial := d.saves == 0 && d.settings().KeepPartial // Only an earlier host knows whether the last checkpoint was partial.
	if d.isClean() && !mayBePartial {
		return nil
	}
	return m.saveAtRest(ctx, d, staysInWorker)
}

// relieve puts sessions of a worker that nears max_memory to sleep. It doesn't block.
func (k *Keeper) relieve(ctx context.Context, member *pool.Member, dicts []*dict) {
	limit := float64(member.Pool().Config().Recycle.MaxMemory)
	if limit <= 0 {
		return
	}
	w, ok := member.Worker().(driver.Weigher)
	if !ok {
		return
	}
	used := float64(w.RSS())
	if used < nearLimit*limit {
		return
	}
	isRelieving := &k.jobsOf(member).isRelieving
	if isRelieving.Swap(true) {
		return
	}
	k.lifetime.Go(func() {
		defer isRelieving.Store(false)
		guess := used / float64(len(dicts))
		_ = forEach(k.longestIdle(dicts, used-wellBelow*limit, guess), func(d *dict) error {
			d.runAlone(ctx, k.sleep)
			return nil
		})
	})
}

// longestIdle picks the sessions that have been idle for longest, until their checkpoints add up to bytes. The size of a
// session without a checkpoint is taken to be guess.
func (k *Keeper) longestIdle(dicts []*dict, bytes, guess float64) (picked []*dict) {
	now := time.Now()
	usedAt := map[*dict]time.Time{}
	var idle []*dict
	for _, d := range dicts {
		usedAt[d] = d.session().Use(now).UsedAt
		if now.Sub(usedAt[d]) >= minIdle && !d.isPostponed(now) && d.maySleep() {
			idle = append(idle, d)
		}
	}
	slices.SortFunc(idle, func(a, b *dict) int { return usedAt[a].Compare(usedAt[b]) })
	for _, d := range idle {
		if bytes <= 0 {
			break
		}
		picked = append(picked, d)
		if row, _ := k.records.Row(d.id); row.Size > 0 {
			bytes -= float64(row.Size)
		} else {
			bytes -= guess
		}
	}
	return picked
}
