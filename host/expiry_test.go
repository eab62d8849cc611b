package host_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// wave opens n sessions, and returns the longest time that one of their calls took.
func (r *rig) wave(tool, name string, n int) (longest time.Duration) {
	r.Helper()
	for i := range n {
		longest = max(longest, timed(func() { r.must(driver.Request{Tool: tool, Session: driver.SessionID(fmt.Sprint(name, i))}) }))
	}
	return longest
}

func (r *rig) wantOpen(want int) {
	r.Helper()
	synctest.Wait()
	recorded, err := r.Sessions(r.Context())
	if inTable := r.Status().Sessions; err != nil || len(recorded) != want || inTable != want {
		r.Fatalf("%d sessions in the registry and %d in the table, want %d; %v", len(recorded), inTable, want, err)
	}
}

func TestSteadyStreamOfNewSessionsIsNeverRefused(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.SessionTTL, c.MaxSessions = 5*time.Minute, 3002 }, func(r *rig) {
		for i := range 10 * 60 * 10 {
			r.must(driver.Request{Tool: "echo", Session: driver.SessionID(fmt.Sprint(i))})
			time.Sleep(time.Second / 10)
		}
	})
}

func TestUseOfASessionPostponesItsRemovalToTheMoment(t *testing.T) {
	inBubble(t, nil, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		time.Sleep(time.Hour - time.Second)
		r.must(driver.Request{Tool: "busy", Session: "s"}) // It runs when the first hour ends.
		time.Sleep(time.Hour)
		r.wantOpen(1)
		time.Sleep(time.Millisecond)
		r.wantOpen(0)
	})
}

// slowCloses is a registry in which each close is a write to a disk.
type slowCloses struct{ *registry.Local }

func (s slowCloses) CloseSession(ctx context.Context, id driver.SessionID, expired bool) error {
	time.Sleep(10 * time.Millisecond)
	return s.Local.CloseSession(ctx, id, expired)
}

func TestExpiredSessionsShareTheirWaitsForTheRegistry(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.Registry = slowCloses{registry.NewLocal(0)} }, func(r *rig) {
		r.wave("echo", "s", 2000)
		time.Sleep(time.Hour + 100*time.Millisecond)
		r.wantOpen(0)
	})
}

func TestExpiryIsTriedAgainUntilTheRegistryTakesIt(t *testing.T) {
	s := newSpy()
	inBubble(t, withRegistry(s), func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		s.failing(errdefs.New(errdefs.NoQuorum, "no leader"))
		time.Sleep(time.Hour + 10*time.Second)
		if tries := s.counts()["close"]; tries < 2 || tries > 6 {
			t.Errorf("%d tries in ten seconds", tries)
		}
		s.failing(nil)
		time.Sleep(10 * time.Second)
		r.wantOpen(0)
	})
}

func TestSessionsOfARemovedPoolAllExpireInTime(t *testing.T) {
	s := newSpy()
	inBubble(t, withRegistry(s), func(r *rig) {
		r.wave("echo", "s", 600)
		next := r.restart(s, func(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].Name = "other" })
		time.Sleep(time.Hour + time.Second)
		next.wantOpen(0)
	})
}

// lateCloses is a registry that refuses each close before a time.
type lateCloses struct {
	*registry.Local

	from time.Time
}

func (l lateCloses) CloseSession(ctx context.Context, id driver.SessionID, expired bool) error {
	if time.Now().Before(l.from) {
		return errdefs.New(errdefs.NoQuorum, "no leader")
	}
	return l.Local.CloseSession(ctx, id, expired)
}

func TestFailedExpiryOfASessionWithoutAPoolIsTriedAgainSoon(t *testing.T) {
	s := newSpy()
	inBubble(t, withRegistry(s), func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		next := r.restart(s, func(c *host.Config, _ *drivertest.Launcher) {
			c.Pools[0].Name, c.Registry = "other", lateCloses{s.Local, time.Now().Add(time.Hour + 10*time.Second)}
		})
		time.Sleep(time.Hour + time.Minute)
		next.wantOpen(0)
	})
}

func TestBacklogOfCloseHooksLosesNoneAndHoldsUpNoCall(t *testing.T) {
	const sessions, hookTakes = 500, time.Second
	d := &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		d.hooked("close")(c, l)
		c.MaxSessions, c.Pools[0].QueueSize = sessions, 4
	}, func(r *rig) {
		d.slow(hookTakes)
		r.wave("echo", "old", sessions)
		time.Sleep(time.Hour + time.Second)
		if longest := r.wave("echo", "new", sessions); longest > 2*hookTakes {
			t.Errorf("a call has waited for %s", longest)
		}
		r.fails(driver.Request{Tool: "echo", Session: "one too many"}, errdefs.SessionQuota)
		time.Sleep(sessions * hookTakes)
		r.wantOpen(sessions)
		if hooks := d.taken(); len(hooks) != sessions {
			t.Errorf("%d of %d close hooks have run", len(hooks), sessions)
		}
	})
}

func TestSleepersThatWaitForTheirLastWakeCountAgainstNoLimit(t *testing.T) {
	const sessions = 100
	var closed atomic.Int64
	k := &keeping{onHook: func(name string, c *drivertest.Call) error {
		if name == "close" && strings.HasPrefix(string(c.Session), "old") && closed.Add(1) > sessions { // The first are of the sleep.
			time.Sleep(time.Second)
		}
		return nil
	}}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		k.adapter(nil)(c, l)
		sleepAfter(10 * time.Second)(c)
		c.Pools[0].Size, c.MaxSessions, c.SessionTTL = 2, sessions, 5*time.Minute
	}, func(r *rig) {
		r.wave("say_to_memory", "old", sessions)
		time.Sleep(5*time.Minute + time.Second)
		if err := r.CopySession(r.Context(), r.someSession("original"), "copy"); err != nil {
			t.Error(err)
		}
		r.wave("echo", "new", sessions-2)
		time.Sleep(sessions * time.Second)
		r.wantOpen(sessions)
		if n := closed.Load() - sessions; n != sessions {
			t.Errorf("%d of %d sessions were woken for their close hook", n, sessions)
		}
	})
}

func (r *rig) someSession(id driver.SessionID) driver.SessionID {
	r.must(driver.Request{Tool: "echo", Session: id})
	return id
}

func TestExpiredSessionsWhoseHooksFallBehindAreBounded(t *testing.T) {
	const most = 20
	d := &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		d.hooked("close")(c, l)
		c.MaxSessions, c.SessionTTL, c.Pools[0].Size, l.Slots = most, time.Millisecond, 1, 64
	}, func(r *rig) {
		d.slow(20 * time.Second)
		for i := range 2 * most {
			r.must(driver.Request{Tool: "echo", Session: driver.SessionID(fmt.Sprint(i))})
			time.Sleep(2 * time.Millisecond)
		}
		r.fails(driver.Request{Tool: "echo", Session: "one too many"}, errdefs.SessionQuota)
	})
}

func TestCloseHookOfAnExpiredSessionOutwaitsALongCall(t *testing.T) {
	d := &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		d.hooked("close")(c, l)
		c.SessionTTL, c.Pools[0].Size = time.Second, 1
	}, func(r *rig) {
		r.must(driver.Request{Tool: "echo", Session: "s"})
		r.must(driver.Request{Tool: "busy"}) // It takes twice as long as queue_timeout.
		time.Sleep(time.Second)
		d.want(r, "close moved=false s")
	})
}

func TestStopDoesNotWaitForABacklogOfCloseHooks(t *testing.T) {
	d := &diary{}
	inBubble(t, d.hooked("close"), func(r *rig) {
		d.slow(time.Second)
		r.wave("echo", "s", 200)
		time.Sleep(time.Hour + time.Second)
		if took := timed(func() { _ = r.stop() }); took > 3*time.Second {
			t.Errorf("the stop took %s", took)
		}
	})
}
