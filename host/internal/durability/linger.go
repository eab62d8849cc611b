package durability

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/pool"
)

// lingers reports whether a dict stays in its worker beyond sleep_after, because its checkpoint lacks a variable that a
// sleep would lose.
func (k *Keeper) lingers(d *dict) bool {
	return d.isPartial.Load() && d.settings().KeepPartial && !k.isHurried.Load()
}

// evictLingering puts lingering sessions to sleep when their workers or their RAM are needed, the longest idle first. It
// evicts the sessions that leave their pool no free seat, and one session at a time while the machine is short of
// memory. It doesn't block.
func (k *Keeper) evictLingering(ctx context.Context, awake []*dict) {
	overdue := k.overdue(awake, time.Now())
	byPool := map[*pool.Pool][]*pool.Member{}
	for _, d := range awake { // A pool must also learn that none of its sessions lingers any more.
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

// overdue lists the dicts that would be asleep if they didn't linger. Those that are going to sleep come first, and
// then the longest idle.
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
