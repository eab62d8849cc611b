package host

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/procrecords"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// reattachWorkers gives the workers of an earlier host seats in their pools, as starting,
// so that sessions keep their homes. A worker for which its pool has no seat finishes its calls, hands its
// sessions over, and ends.
// reattachWorkers returns the ids of the seated workers.
func (h *Host) reattachWorkers(ctx context.Context) (seated []driver.WorkerID) {
	launcher := h.launcherCan.Reattacher
	if launcher == nil {
		return nil
	}
	survivors := launcher.Survivors()
	if losses := h.launcherCan.Losses; losses != nil {
		h.callIDs.ExpectSurvivors(len(survivors), losses.LastLoss())
	}
	var retiring, surplus []driver.Survivor
	homes := h.putHomesFirst(ctx, survivors)
	for _, s := range survivors {
		if h.cfg.Retires != nil && h.cfg.Retires(s.Worker) && h.pools.Named(s.Pool) != nil {
			retiring = append(retiring, s)
			continue
		}
		switch p := h.pools.Named(s.Pool); {
		case p != nil && p.SeatReattached(s.Worker):
			seated = append(seated, s.Worker)
		case p != nil && (homes[s.Worker] != 0 || h.cfg.Retires != nil): // A node retires all that aren't homes.
			surplus = append(surplus, s)
		case p != nil && h.cfg.ResumeWait != 0: // It may run calls.
			retiring = append(retiring, s)
		default:
			h.log.Info("a worker of the last host has no seat any more", "worker", s.Worker, "pool", s.Pool)
			launcher.Forsake(s.Worker)
		}
	}
	for _, s := range surplus {
		h.pools.Named(s.Pool).SeatSurplus(s.Worker, h.routes != nil)
		seated = append(seated, s.Worker)
	}
	for _, s := range retiring {
		h.pools.Named(s.Pool).SeatRetiring(s.Worker)
		seated = append(seated, s.Worker)
	}
	return seated
}

// putHomesFirst orders the survivors by their claim to a seat, if a pool may have too many. That happens when it's
// smaller now, or the last host died while it replaced a worker. The home that has got a session last comes first,
// since a worker that is replaced gets none. homes has the highest epoch of each home's sessions.
func (h *Host) putHomesFirst(ctx context.Context, survivors []driver.Survivor) (homes map[driver.WorkerID]uint64) {
	counts := map[string]int{}
	for _, s := range survivors {
		counts[s.Pool]++
	}
	isCrowded := func(p *pool.Pool) bool {
		cfg := p.Config()
		return counts[p.Name()] > cmp.Or(cfg.Scale.Max, cfg.Size) && !cfg.Settings.PerSession
	}
	if !slices.ContainsFunc(h.pools.Serving(), isCrowded) {
		return nil
	}
	records, _ := h.cfg.Registry.Sessions(ctx) // restoreSessions reports the error.
	homes = map[driver.WorkerID]uint64{}
	for _, r := range records {
		home, epoch := h.sessions.LastStay(r)
		homes[home] = max(homes[home], epoch)
	}
	slices.SortStableFunc(survivors, func(a, b driver.Survivor) int { return cmp.Compare(homes[b.Worker], homes[a.Worker]) })
	return homes
}

// restoreSessions puts this node's sessions into the table: without an entry, an unused
// session would never expire. Their time to live begins anew.
func (h *Host) restoreSessions(ctx context.Context) error {
	records, err := h.cfg.Registry.Sessions(ctx)
	if err != nil {
		return err
	}
	for _, r := range records {
		if !h.sessions.OwnsElsewhere(r.Owner) {
			h.sessions.Own(r)
		}
	}
	h.callIDs.OwnersChanged()
	return nil
}

// restoreLater calls restoreSessions until the registry can tell the sessions, or ctx ends.
// Until then no call of a session runs here.
func (h *Host) restoreLater(ctx context.Context) {
	for pool.Sleep(ctx, procrecords.ReadRetry) {
		err := h.restoreSessions(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if errdefs.ReasonOf(err) != errdefs.NoQuorum {
			h.log.Error("the sessions of the last host can't be read", "error", err)
			return
		}
	}
}
