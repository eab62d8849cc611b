package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

const (
	// nearLimit and wellBelow are fractions of max_memory. When a worker uses more than nearLimit, its idle sessions go to
	// sleep until it uses less than wellBelow.
	nearLimit, wellBelow = 0.8, 0.7
	// minIdle is how long a session must be idle before memory pressure may put it to sleep. It keeps a busy session from
	// going to sleep between two of its calls.
	minIdle = time.Second
)

// sleep saves a session's dict and unloads it from its worker, unless the session is in use or would lose data.
func (k *Keeper) sleep(ctx context.Context, d *dict) { k.sleepIf(ctx, d, d.maySleep) }

// Rest puts a session to sleep that has been idle for its time to live, even if its checkpoint lacks a key or a variable.
// The session stays awake if it's in use, or if its checkpoint or its save hook fails.
func (k *Keeper) Rest(ctx context.Context, s Session) {
	if d := k.dictOfSession(s); d != nil {
		d.runAlone(ctx, func(ctx context.Context, d *dict) { k.sleepIf(ctx, d, func() bool { return true }) })
	}
}

// Unload saves and unloads the dict of a session that has left its home, and reports whether a checkpoint was stored. The
// caller holds the session's turn exclusively.
func (k *Keeper) Unload(ctx context.Context, s Session) (hasCheckpoint bool) {
	d := k.dictOfSession(s)
	return d != nil && k.unloadAtRest(ctx, d) == nil && !d.isLost()
}

// sleepUnlessLingering puts a session to sleep that has been idle for sleep_after, unless its dict lingers (see lingers).
func (k *Keeper) sleepUnlessLingering(ctx context.Context, d *dict) {
	k.sleepIf(ctx, d, func() bool { return d.maySleep() && !k.lingers(d) })
}

// sleepIf takes a checkpoint of an idle session, and then puts the session to sleep if maySleep returns true. The order
// matters, since only the checkpoint shows whether keys can't be pickled.
//
// Going to sleep runs the adapter's save and close hooks, just as replacing a worker does. Otherwise the adapter and the
// session's resources would keep references to the objects of a dropped dict.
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
	// While this job waited, the session may have gone to sleep, and may even have woken with a new dict.
	if k.dictOf(d.id) != d {
		return
	}
	// Take the checkpoint before running the hooks, which couldn't be undone if the checkpoint failed.
	if k.saveWithTurnKept(ctx, d) != nil {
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

// saveWithTurnKept takes a checkpoint if the last checkpoint may be incomplete. The caller holds the session's turn
// exclusively, and unlike saveInTurn, saveWithTurnKept doesn't release the turn.
func (k *Keeper) saveWithTurnKept(ctx context.Context, d *dict) error {
	m, err := k.lockDict(ctx, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	k.noteMissingFiles(d)
	// Until this host has taken a checkpoint of the dict, it can't know whether the checkpoint lacks a variable.
	mayBePartial := d.saves == 0 && d.settings().KeepPartial
	if d.isClean() && !mayBePartial {
		return nil
	}
	return m.saveAtRest(ctx, d, staysInWorker)
}

// relieve puts a worker's longest idle sessions to sleep if the worker's RSS is near max_memory. It doesn't block.
func (k *Keeper) relieve(ctx context.Context, member *pool.Member) {
	limit := float64(member.Pool().Config().Recycle.MaxMemory)
	if limit <= 0 {
		return
	}
	w := member.Worker()
	if w == nil {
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
		dicts := k.agenda.dictsOf(member)
		guess := used / float64(len(dicts))
		_ = forEach(k.longestIdle(dicts, used-wellBelow*limit, guess), func(d *dict) error {
			d.runAlone(ctx, k.sleep)
			return nil
		})
	})
}

// longestIdle picks the dicts whose sessions have been idle longest, until the sizes of their checkpoints add up to the
// argument bytes. For a session without a checkpoint, it uses the argument guess as the size.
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
