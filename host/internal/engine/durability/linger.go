package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// lingers reports whether a dict should stay in its worker even after its session has been idle for sleep_after. A dict
// lingers if its checkpoint lacks a variable, which the session would lose by going to sleep.
func (k *Keeper) lingers(d *dict) bool {
	return d.isPartial.Load() && d.settings().KeepPartial && !k.isHurried.Load()
}

// mayLinger lists the dicts that concern evictLingering: those of pools that keep partial dicts, or have a worker for each
// session.
func (k *Keeper) mayLinger(members []*pool.Member) (dicts []*dict) {
	for _, member := range members {
		if config := member.Pool().Config(); config.Memory.KeepPartial || config.Settings.PerSession {
			dicts = append(dicts, k.agenda.dictsOf(member)...)
		}
	}
	return dicts
}

// evictLingering puts lingering sessions (see lingers) to sleep when their workers or their RAM are needed, the longest
// idle first. It evicts as many sessions as each pool needs to have room for a new session's worker. While the machine is
// short of memory, it also evicts one session at a time. It doesn't block.
func (k *Keeper) evictLingering(ctx context.Context, awake []*dict) {
	overdue := k.overdue(awake, time.Now())
	byPool := map[*pool.Pool][]*pool.Member{}
	for _, d := range awake { // Include pools without lingering sessions, so that Linger clears their earlier list.
		if d.hasOwnWorker() {
			byPool[d.member.Pool()] = nil
		}
	}
	for _, d := range overdue {
		byPool[d.member.Pool()] = append(byPool[d.member.Pool()], d.member)
	}
	inTheWay := map[*pool.Pool]map[*pool.Member]bool{}
	for p, members := range byPool {
		inTheWay[p] = p.Linger(members)
	}
	isAnyLeaving := slices.ContainsFunc(overdue, func(d *dict) bool { return d.isEvicted.Load() })
	lacksMemory := len(overdue) > 0 && !isAnyLeaving && k.lacksMemory != nil && k.lacksMemory()
	for _, d := range overdue {
		if (!lacksMemory && !inTheWay[d.member.Pool()][d.member]) || d.isEvicted.Swap(true) {
			continue
		}
		lacksMemory = false
		k.lifetime.Go(func() {
			defer d.isEvicted.Store(false)
			d.runAlone(ctx, k.sleep)
		})
	}
}

// overdue lists the dicts that have been idle for sleep_after and are only awake because they linger. The dicts that are
// already being evicted come first, followed by the others with the longest idle first.
func (k *Keeper) overdue(awake []*dict, now time.Time) (found []*dict) {
	usedAt := map[*dict]time.Time{}
	for _, d := range awake {
		if d.isEvicted.Load() {
			found = append(found, d)
			continue
		}
		if !k.lingers(d) || !d.maySleep() || d.isPostponed(now) {
			continue
		}
		s := d.session()
		at, use := s.State(), s.Use(now)
		if at.IsOpen && !at.Record.Local() && use.Running+use.Waiting == 0 && now.Sub(use.UsedAt) >= d.settings().SleepAfter {
			found = append(found, d)
			usedAt[d] = use.UsedAt
		}
	}
	slices.SortFunc(found, func(a, b *dict) int { return usedAt[a].Compare(usedAt[b]) })
	return found
}
