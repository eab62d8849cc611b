package host_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func waitsLong(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].QueueTimeout = time.Minute }

func TestCallsFollowTheirSessionToItsNextHome(t *testing.T) {
	d := &diary{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		d.hooked("open", "restore")(c, l)
		waitsLong(c, l)
		c.Pools[0].Size = 3
		c.Pools[0].Retry.Attempts = 1
	}, func(r *rig) {
		r.ready()
		home := r.opened(driver.Request{Session: "s", Concurrent: true})
		r.occupyAlone(home)
		var waiting []<-chan error
		for range 4 {
			waiting = append(waiting, r.start(r.Context(), driver.Request{Tool: "noted", Session: "s"}))
		}
		d.want(r, "open s") // they wait, although two workers are free
		took := timed(func() {
			r.launcher.Worker(home).Crash()
			r.all(waiting)
		})
		if took != 0 {
			r.Errorf("they waited for another %s", took)
		}
		d.want(r, "restore state=map[] saved=%!s(<nil>) s", "noted s", "noted s", "noted s", "noted s")
		if s := r.settled(); s.Queued != 0 {
			r.Errorf("%d calls still count as waiting", s.Queued)
		}
	})
}

func TestFullQueueRefusesNoCallThatFollowsItsSession(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		waitsLong(c, l)
		c.Pools[0].Size, c.Pools[0].QueueSize, c.Pools[0].Affinity = 1, 3, driver.AffinityHome
		l.OnLaunch = launchTakes(time.Second)
	}, func(r *rig) {
		r.ready()
		home := r.opened(driver.Request{Session: "s", Concurrent: true})
		r.occupyAlone(home)
		var waiting []<-chan error
		for range 3 {
			waiting = append(waiting, r.start(r.Context(), driver.Request{Tool: "echo", Session: "s"}))
		}
		r.launcher.Worker(home).Crash()
		synctest.Wait()
		r.fails(driver.Request{Tool: "echo", Session: "s"}, errdefs.QueueFull)
		r.all(waiting)
	})
}

func TestCallOfAHomeWaitsNoLongerThanTheQueueTimeout(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].Affinity = driver.AffinityHome }, func(r *rig) {
		home := r.opened(driver.Request{Session: "s"})
		r.occupyAlone(home)
		took := timed(func() { r.fails(driver.Request{Tool: "echo", Session: "s"}, errdefs.QueueTimeout) })
		if took != 5*time.Second {
			r.Errorf("took %s, want 5 s", took)
		}
		r.fails(driver.Request{Tool: "echo", Session: "s", Affinity: driver.AffinityStrictFailFast}, errdefs.WorkerBusy)
		r.launcher.Worker(home).Crash()
		synctest.Wait()
		r.must(driver.Request{Tool: "echo", Session: "s", Affinity: driver.AffinityHint}) // asks for nothing here
	})
}

// TestCallNestedInItsHomesOnlySlotRunsElsewhere has a call wait for the slot that its own
// caller holds. With the affinity hint it has always run.
func TestCallNestedInItsHomesOnlySlotRunsElsewhere(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].Affinity = driver.AffinityHome }, func(r *rig) {
		r.ready()
		home := r.opened(driver.Request{Session: "s", Concurrent: true})
		r.offer("nest", true, func(ctx context.Context, _ []byte) ([]byte, error) {
			c, err := r.Open(ctx, driver.Request{Tool: "echo", Session: "s"})
			if err != nil {
				return nil, err
			}
			if c.Worker() == home || c.Home() {
				r.Errorf("it ran on %s", c.Worker())
			}
			_, err = c.Recv(ctx)
			return nil, err
		})
		r.must(driver.Request{Tool: "ask", Payload: []byte("nest"), Session: "s"})
	})
}

func TestAffinityIsTheCallsThenTheConfiguredThenTheAdapters(t *testing.T) {
	t.Parallel()
	const hint, home, strict = driver.AffinityHint, driver.AffinityHome, driver.AffinityStrictQueue
	for name, c := range map[string]struct {
		call, configured, adapter driver.Affinity
		hooks                     bool
		want                      driver.Affinity
	}{
		"nothing":                   {want: hint},
		"hooks":                     {hooks: true, want: home},
		"adapter":                   {adapter: strict, want: strict},
		"adapter with hooks":        {adapter: hint, hooks: true, want: hint},
		"configured":                {configured: hint, adapter: strict, hooks: true, want: hint},
		"call":                      {call: home, configured: hint, adapter: strict, want: home},
		"adapter of a later SDK":    {adapter: "later", want: hint},
		"later adapter, with hooks": {adapter: "later", hooks: true, want: home},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(cfg *host.Config, l *drivertest.Launcher) {
				if c.hooks {
					(&diary{}).hooked("open")(cfg, l)
				}
				cfg.Pools[0].Affinity, l.Affinity = c.configured, c.adapter
			}, func(r *rig) {
				r.opened(driver.Request{Session: "s", Affinity: c.call})
				if got := r.sessionsOf()[0].Affinity; got != c.want {
					r.Errorf("its sessions are %s, want %s", got, c.want)
				}
			})
		})
	}
}

// slowRegistry takes a second to open a session.
type slowRegistry struct{ *registry.Local }

func (s slowRegistry) OpenSession(ctx context.Context, x driver.Session) (driver.Session, error) {
	time.Sleep(time.Second)
	return s.Local.OpenSession(ctx, x)
}

func TestSessionThatOpensWhileItsHomeIsReplacedIsHandedOverToo(t *testing.T) {
	m := &remembering{}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		alone(m.adapter)(c, l)
		c.Registry = slowRegistry{registry.NewLocal(0)}
	}, func(r *rig) {
		r.ready()
		first := r.start(r.Context(), driver.Request{Tool: "say", Session: "s", Affinity: driver.AffinityStrictQueue, Payload: []byte("1")})
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); err != nil {
			r.Error(err)
		}
		if err := <-first; err != nil {
			r.Error(err)
		}
		if out := r.must(driver.Request{Tool: "say", Session: "s", Payload: []byte("2")}); string(out) != "12" {
			r.Errorf("%q", out)
		}
	})
}
