package rpc

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Upgrade implements snakepitv1.HostServer.
func (a *api) Upgrade(ctx context.Context, _ *snakepitv1.UpgradeRequest) (*snakepitv1.UpgradeResponse, error) {
	if a.cfg.Upgrade == nil {
		e := errdefs.New(errdefs.InvalidArguments, "this host can't be upgraded in place: it's part of another program")
		e.Hint = "let that program call Detach, and restart it on the same data directory within orphan_grace: its workers and sessions go on"
		return nil, e
	}
	pid, err := a.cfg.Upgrade(ctx)
	if err != nil {
		return nil, err
	}
	return &snakepitv1.UpgradeResponse{Pid: int32(pid)}, nil //nolint:gosec // a pid is small
}

const (
	// leavePoll is how long calls have to end under a host that is upgraded, before it looks
	// whether they can be left to the next host.
	leavePoll = 200 * time.Millisecond
	// leaveWait is how long their clients then have to read that.
	leaveWait = time.Second
)

// leaveCalls waits until all requests have ended. If the engine leaves the running calls to the next
// host, their clients get leaveWait to read that, and then leaveCalls calls stop.
func (a *api) leaveCalls(stop func()) {
	for !a.endsWithin(leavePoll) {
		if a.plainStreams.Load() != 0 {
			continue
		}
		left := a.engine.Handover().LeaveCalls()
		if left && !a.endsWithin(leaveWait) {
			stop()
			return
		}
	}
}

// awaitOrLeaveCalls waits for the requests until ctx ends. The end of their connections would cancel their calls then,
// so in an upgrade the engine first leaves those calls to the next host.
func (a *api) awaitOrLeaveCalls(ctx context.Context) {
	a.calls.wait(ctx)
	if a.calls.isZero() || !a.engine.Handover().LeaveOverdueCalls() { //nolint:contextcheck // the save hooks have a time of their own
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveWait)
	defer cancel()
	a.calls.wait(ctx)
}

// mayLeave has the conditions of leaveCalls. Without calls, it waits for the other requests too.
func (a *api) mayLeave(calls int64) bool {
	return a.plainStreams.Load() == 0 && (calls > 0 || a.calls.isZero())
}

func (a *api) endsWithin(d time.Duration) bool {
	select {
	case <-a.ending:
		return true
	case <-time.After(d):
		return false
	}
}
