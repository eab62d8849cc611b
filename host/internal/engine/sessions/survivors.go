package sessions

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// SeatSurvivors gives the workers of an earlier host seats in their pools, in the state starting, so that sessions keep
// their homes. If a pool has no free seat for a worker, that worker finishes its calls, hands its sessions over, and ends.
// SeatSurvivors returns the ids of the seated workers.
func (l *Lifecycle) SeatSurvivors(ctx context.Context, survivors []driver.Survivor) (seated []driver.WorkerID) {
	var retiring, surplus []driver.Survivor
	homes := l.putHomesFirst(ctx, survivors)
	for _, s := range survivors {
		if l.cfg.Retires != nil && l.cfg.Retires(s.Worker) && l.pools.Named(s.Pool) != nil {
			retiring = append(retiring, s)
			continue
		}
		switch p := l.pools.Named(s.Pool); {
		case p != nil && p.SeatReattached(s.Worker):
			seated = append(seated, s.Worker)
		// With Config.Retires set, any worker that wasn't retired above is a home.
		case p != nil && (homes[s.Worker] != 0 || l.cfg.Retires != nil):
			surplus = append(surplus, s)
		case p != nil && l.cfg.ResumeWait != 0: // The worker may still be running calls.
			retiring = append(retiring, s)
		default:
			l.log.Info("a worker of the last host has no seat any more", "worker", s.Worker, "pool", s.Pool)
			l.cfg.Reattacher.Forsake(s.Worker)
		}
	}
	for _, s := range surplus {
		l.pools.Named(s.Pool).SeatSurplus(s.Worker, l.owners != nil)
		seated = append(seated, s.Worker)
	}
	for _, s := range retiring {
		l.pools.Named(s.Pool).SeatRetiring(s.Worker)
		seated = append(seated, s.Worker)
	}
	return seated
}

// putHomesFirst sorts the survivors so that sessions' homes get seats first, if some pool has more survivors than seats.
// That happens if the pool has shrunk, or the previous host died while replacing a worker. The home that most recently got
// a session comes first, since a worker that is being replaced gets no new sessions. homes maps each home to the highest
// epoch of its sessions.
func (l *Lifecycle) putHomesFirst(ctx context.Context, survivors []driver.Survivor) (homes map[driver.WorkerID]uint64) {
	counts := map[string]int{}
	for _, s := range survivors {
		counts[s.Pool]++
	}
	isCrowded := func(p *pool.Pool) bool {
		cfg := p.Config()
		return counts[p.Name()] > cmp.Or(cfg.Scale.Max, cfg.Size) && !cfg.Settings.PerSession
	}
	if !slices.ContainsFunc(l.pools.Serving(), isCrowded) {
		return nil
	}
	records, _ := l.registry.Sessions(ctx) // OwnRecorded reports the error.
	homes = map[driver.WorkerID]uint64{}
	for _, r := range records {
		home, epoch := l.LastStay(r)
		homes[home] = max(homes[home], epoch)
	}
	slices.SortStableFunc(survivors, func(a, b driver.Survivor) int { return cmp.Compare(homes[b.Worker], homes[a.Worker]) })
	return homes
}

// OwnRecorded puts this node's sessions of the named pool into the table, or those of all pools if the name is empty.
// Without an entry, an unused session would never expire. Each session's time to live restarts.
func (l *Lifecycle) OwnRecorded(ctx context.Context, pool string) error {
	records, err := l.registry.Sessions(ctx)
	if err != nil {
		return err
	}
	for _, r := range records {
		if (pool == "" || r.Pool == pool) && !l.OwnsElsewhere(r.Owner) {
			l.Own(r)
		}
	}
	return nil
}
