package host_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (r *rig) poolsCalled(names ...string) (all []pool.Config) {
	for _, name := range names {
		c := r.config()
		c.Name = name
		all = append(all, c)
	}
	return all
}

func (r *rig) changePools(names ...string) {
	r.Helper()
	if err := r.ChangePools(r.Context(), r.poolsCalled(names...)); err != nil {
		r.Fatal(err)
	}
}

func TestToolThatMovesToANewPoolFailsNoCall(t *testing.T) {
	inBubble(t, func(_ *host.Config, l *drivertest.Launcher) {
		l.OnLaunch = launchTakes(time.Second)
	}, func(r *rig) {
		r.ready()
		var callers sync.WaitGroup
		for range 4 {
			callers.Go(func() {
				for range 20 {
					if _, err := r.do(r.Context(), driver.Request{Tool: "short"}); err != nil {
						r.Error(err)
					}
				}
			})
		}
		r.changePools("second")
		r.changePools("third")
		callers.Wait()
		r.fails(driver.Request{Tool: "short", Pool: "second"}, errdefs.PoolNotFound)
		if live := len(r.launcher.Live()); live != 2 || len(r.Tools("second")) > 0 {
			r.Errorf("%d workers live, and the removed pool has the tools %v", live, r.Tools("second"))
		}
	})
}

func TestNewPoolThatCannotStartChangesNothing(t *testing.T) {
	inBubble(t, func(_ *host.Config, l *drivertest.Launcher) {
		l.OnLaunch = func(_ context.Context, spec driver.Spec, _ int) error {
			if spec.Pool == "broken" {
				return errdefs.New(errdefs.StartFailed, "no such module")
			}
			return nil
		}
	}, func(r *rig) {
		synctest.Wait() // The host is ready before its second worker is.
		r.wantReason(r.ChangePools(r.Context(), r.poolsCalled("sound", "broken")), errdefs.StartFailed)
		r.must(driver.Request{Tool: "echo", Pool: r.config().Name})
		if pools, live := len(r.Status().Pools), len(r.launcher.Live()); pools != 1 || live != 2 {
			r.Errorf("%d pools with %d workers, want 1 with 2", pools, live)
		}
	})
}

func TestSessionOfARemovedPoolWaitsForItUntilItExpires(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "kept"})
		r.must(driver.Request{Tool: "echo", Session: "closed"})
		r.changePools()
		r.fails(driver.Request{Tool: "echo", Session: "kept"}, errdefs.PoolNotFound)
		if err := r.CloseSession(r.Context(), "closed"); err != nil {
			r.Error(err)
		}
		r.changePools(r.config().Name)
		r.must(driver.Request{Tool: "echo", Session: "kept", MustExist: true})
		r.changePools()
		time.Sleep(2 * time.Hour)
		if left, err := r.Sessions(r.Context()); err != nil || len(left) > 0 {
			r.Errorf("left: %v, %v", left, err)
		}
	})
}

func TestSessionOfARemovedPoolExpiresAfterARestart(t *testing.T) {
	s := newSpy()
	inBubble(t, withRegistry(s), func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "left"})
		r.must(driver.Request{Tool: "echo", Session: "reused"})
		next := r.restart(s, func(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].Name = "other" })
		time.Sleep(50 * time.Minute)
		if all := next.sessionsOf(); len(all) != 2 {
			r.Errorf("within their time to live: %v", all)
		}
		if err := next.CloseSession(r.Context(), "reused"); err != nil {
			r.Error(err)
		}
		next.must(driver.Request{Tool: "echo", Session: "reused"})
		time.Sleep(20 * time.Minute)
		next.fails(driver.Request{Tool: "echo", Session: "left", MustExist: true}, errdefs.SessionExpired)
		next.inSession("reused")
	})
}

func TestCallsThatOutlastTheirPoolAreToldSo(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.ShutdownTimeout = time.Second }, func(r *rig) {
		r.ready()
		var callers sync.WaitGroup
		for _, mayHaveRun := range []bool{true, false} { // The second waits for the session's turn.
			callers.Go(func() {
				_, err := r.do(r.Context(), driver.Request{Tool: "stuck", Session: "s"})
				if e := errdefs.Of(err); e == nil || e.Reason != errdefs.Draining || e.MayHaveRun != mayHaveRun || !strings.Contains(e.Message, "was removed") {
					r.Errorf("got %v, want draining with may_have_run %t", err, mayHaveRun)
				}
			})
			synctest.Wait()
		}
		r.changePools()
		callers.Wait()
	})
}

func TestForwardedCallOutlivesThePoolOfTheNodeThatSentIt(t *testing.T) {
	bubbleOf(t, 2, func(_ string, c *host.Config, _ *drivertest.Launcher) { c.ShutdownTimeout = time.Second }, func(n *nodes) {
		n.opened("s", "n1")
		n.opened("local", "n2")
		forwarded := n.rigs["n2"].start(n.Context(), driver.Request{Tool: "busy", Session: "s"})
		local := n.rigs["n2"].start(n.Context(), driver.Request{Tool: "busy", Session: "local"})
		n.rigs["n2"].changePools()
		n.rigs["n2"].wantReason(<-local, errdefs.Draining)
		if err := <-forwarded; err != nil {
			n.Error(err)
		}
	})
}
