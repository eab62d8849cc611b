package assembly

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// awaitJobsOf lets the running jobs of some pools finish while the host serves, and begins no further ones there.
func (u *upgrader) awaitJobsOf(ctx context.Context, pools []string) error {
	u.host.jobs.HoldPools(pools)
	var hasEnded bool
	awaitFact(ctx, func() bool {
		hasEnded = u.host.jobs.RunningIn(pools) == 0
		return hasEnded
	})
	if !hasEnded {
		return errdefs.Ended(ctx, "while the upgrade waited for the running jobs of the pools that it changes; this host goes on")
	}
	return nil
}

// stopTimeout is how long running calls may use the API after it has stopped accepting
// new ones. At a shutdown the engine has drained them before. At an upgrade it still
// drains them.
func (u *upgrader) stopTimeout() time.Duration {
	if u.heir() != 0 {
		return u.host.set.host.UpgradeWait + u.host.applied.longestCancelGrace()
	}
	return apiStopTimeout
}

// settleHTTP is rpc.Config.Settle.
func (u *upgrader) settleHTTP(ctx context.Context, clientsAllow func(calls int64) bool) (left bool) {
	h := u.host
	if u.heir() == 0 || h.http.port == nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		defer cancel()
		awaitFact(ctx, func() bool { return u.heir() == 0 || pool.IsDone(h.http.forced) })
	})
	if !h.http.handsOn {
		h.http.port.Carrier.Finish(ctx, h.set.host.UpgradeWait)
		return false
	}
	began := time.Now()
	canLeave := func() bool {
		calls, can := h.engine.Handover().CanLeaveCalls()
		return can && clientsAllow(calls)
	}
	if !h.http.port.Carrier.Settle(ctx, carry.Departure{Wait: h.set.host.UpgradeWait, CanLeave: canLeave}) {
		return false
	}
	if time.Since(began) >= h.set.host.UpgradeWait && !canLeave() {
		h.logger.Warn("the upgrade waits no longer: any call that can't go on under the next process is cut short", "upgrade_wait", h.set.host.UpgradeWait)
	}
	u.handsOver()                       // From here on a stop is the successor's job, which lets the running calls finish.
	h.engine.Handover().LeaveCallsNow() //nolint:contextcheck // the save hooks have a time of their own
	h.http.port.StopAccepting()
	h.http.hostTools = h.http.hostToolNames()
	return true
}

// leaveRunningJobs does for stored jobs in an upgrade what the API does for its clients' calls. Otherwise the engine would wait
// for the jobs, and all new calls with it.
func (u *upgrader) leaveRunningJobs(ctx context.Context, overdue time.Time) {
	h := u.host
	if h.jobs.Running() == 0 {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, overdue)
	defer cancel()
	awaitFact(ctx, func() bool { return h.jobs.Running() == 0 || u.heir() == 0 || h.engine.Handover().LeaveCalls() }) //nolint:contextcheck // The save hooks have a time of their own.
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		h.engine.Handover().LeaveOverdueCalls() //nolint:contextcheck // as above
	}
}

// isSuperseded reports whether this process only finishes HTTP requests, and host.json names another.
func (u *upgrader) isSuperseded() bool {
	if !u.host.http.port.HasLeft() {
		return false
	}
	record, err := ReadRecord(u.host.dirs.Data())
	return err == nil && record.PID != u.host.record.PID
}
