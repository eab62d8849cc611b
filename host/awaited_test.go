package host_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// revokingLauncher has workers that give back every call that they may.
type revokingLauncher struct {
	driver.Launcher
	revoked *atomic.Int32
}

type revokingWorker struct {
	driver.Worker
	revoked *atomic.Int32
}

type revokedRun struct{ driver.Run }

func (l revokingLauncher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	w, err := l.Launcher.Launch(ctx, spec, serve)
	return revokingWorker{w, l.revoked}, err
}

func (revokingWorker) CanRevoke() bool { return true }

func (w revokingWorker) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	if !inv.Revocable {
		return w.Worker.Start(ctx, inv)
	}
	w.revoked.Add(1)
	return revokedRun{}, nil
}

func (revokedRun) Recv(context.Context) (driver.Message, error) {
	return driver.Message{}, driver.ErrRevoked
}

func (revokedRun) End() error { return driver.ErrRevoked }

func (revokedRun) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

func TestRevokedCallIsPlacedAgainAndIsNoRetry(t *testing.T) {
	var revoked atomic.Int32
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		c.Launcher, c.Pools[0].AutoPrefetch, c.Pools[0].Retry.Attempts = revokingLauncher{l, &revoked}, true, 1
	}, func(r *rig) {
		got, err := r.do(r.Context(), driver.Request{Tool: "echo", Awaited: true, Payload: []byte("in "), MorePayload: [][]byte{[]byte("parts")}})
		if s := r.settled(); err != nil || string(got) != "in parts" || revoked.Load() != 1 || s.Calls != 1 || s.Retried != 0 || s.Busy != 0 {
			r.Errorf("%q, %v; revoked %d times; %+v", got, err, revoked.Load(), s)
		}
	})
}

func TestAwaitedCallThatDoesNotStopCostsItsWorkerAfterTheGrace(t *testing.T) {
	inBubble(t, prefetching(1, 0), func(r *rig) {
		ctx, cancel := context.WithCancel(r.Context())
		call := r.start(ctx, driver.Request{Tool: "stuck", Awaited: true})
		cancel()
		r.wantReason(<-call, errdefs.Cancelled)
		if took := timed(func() { <-r.launcher.Workers()[0].Done() }); took != 500*time.Millisecond {
			r.Errorf("killed after %s, want the grace", took)
		}
	})
}

func TestAwaitedCallIsEndedWithItsSession(t *testing.T) {
	inBubble(t, prefetching(1, 0), func(r *rig) {
		call := r.start(r.Context(), driver.Request{Tool: "busy", Session: "s", Awaited: true})
		var err error
		if took := timed(func() { err = r.TerminateSession(r.Context(), "s") }); err != nil || took > 10*time.Millisecond || <-call == nil {
			r.Errorf("the session has ended after %s: %v", took, err)
		}
	})
}
