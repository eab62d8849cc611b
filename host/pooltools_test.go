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
	"github.com/snakepit-go/snakepit/proto/values"
)

func (r *rig) offerAll(f func(context.Context, []byte) ([]byte, error), names ...string) {
	r.Helper()
	for _, name := range names {
		if _, err := r.Offer(host.HostTool{Tool: driver.Tool{Name: name}, Exposed: true, Func: f}); err != nil {
			r.Fatal(err)
		}
	}
}

func asks(tool string) driver.Request { return driver.Request{Tool: "ask", Payload: []byte(tool)} }

func TestWorkersCallAndSeeOnlyTheHostToolsOfTheirPool(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) {
		c.Pools[0].HostTools = []string{"search", "shop.*", "secrt"}
	}, func(r *rig) {
		r.offerAll(says("ok"), "search", "shop.list", "secret")
		r.must(asks("search"))
		r.must(asks("shop.list"))
		r.fails(asks("secret"), errdefs.PermissionDenied)
		r.fails(asks("unknown"), errdefs.PermissionDenied)
		if e := r.fails(asks("secrt"), errdefs.ToolNotFound); strings.Contains(e.Hint, "secret") {
			r.Errorf("the hint is %q", e.Hint)
		}
		if list := string(r.must(asks("snakepit.tools"))); strings.Contains(list, "secret") || !strings.Contains(list, "shop.list") {
			r.Errorf("the list is %q", list)
		}
	})
}

func TestEmptyListOfHostToolsAllowsNone(t *testing.T) {
	inBubble(t, func(c *host.Config, _ *drivertest.Launcher) { c.Pools[0].HostTools = []string{} }, func(r *rig) {
		r.offerAll(says("ok"), "search")
		r.fails(asks("search"), errdefs.PermissionDenied)
	})
}

func TestConfinedWorkerGetsNoHostToolsWhileItsPoolLosesTheSandbox(t *testing.T) {
	var open pool.Config
	asksLater := drivertest.Tool{Tool: driver.Tool{Name: "later"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		time.Sleep(time.Second)
		return c.Host(ctx, "secret", nil)
	}}
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		open = c.Pools[0]
		c.Pools[0].Settings.Sandbox, c.Pools[0].HostTools = "{}", []string{}
		l.Tools = append(l.Tools, asksLater)
	}, func(r *rig) {
		r.offerAll(says("ok"), "secret")
		var calling sync.WaitGroup
		calling.Go(func() { r.fails(driver.Request{Tool: "later"}, errdefs.PermissionDenied) })
		synctest.Wait()
		if _, err := r.Reconfigure(r.Context(), []pool.Config{open}); err != nil {
			r.Error(err)
		}
		calling.Wait()
		r.must(asks("secret"))
	})
}

func TestConfinedWorkerCannotNameAnotherSession(t *testing.T) {
	lies := drivertest.Tool{Tool: driver.Tool{Name: "lie"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		c.ID, c.Session = "another", "bob"
		return c.Host(ctx, "whose", nil)
	}}
	change := func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Settings.Sandbox = "{}"
		l.Tools = append(l.Tools, lies)
	}
	inBubble(t, change, func(r *rig) {
		r.offerAll(func(ctx context.Context, _ []byte) ([]byte, error) { return []byte(host.Ancestors(ctx)[0]), nil }, "whose")
		honest := asks("whose")
		honest.Session = "ann"
		if got, forged := r.must(honest), r.must(driver.Request{Tool: "lie", Session: "ann"}); string(got) != "ann" || len(forged) > 0 {
			r.Errorf("the host tool sees the sessions %q and %q", got, forged)
		}
	})
}

func TestConfinedWorkerCannotSpeakToARelayAsANode(t *testing.T) {
	const relay = "snakepit-mcp.http.a"
	sends := drivertest.Tool{Tool: driver.Tool{Name: "send"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		args, err := values.Encode(map[string][]byte{"json": c.Payload})
		if err != nil {
			return nil, err
		}
		return c.Host(ctx, relay, args)
	}}
	change := func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Settings.Sandbox = "{}"
		l.Tools = append(l.Tools, sends)
	}
	inBubble(t, change, func(r *rig) {
		r.offerAll(says("ok"), relay)
		for _, message := range []string{`{"secret": "s", "note": {}}`, `{"secret": "s", "question": {}}`} {
			r.must(driver.Request{Tool: "send", Payload: []byte(message)})
		}
		for _, message := range []string{`{"call": "c"}`, `{"secret": "s", "note": {}, "Session": "s"}`, `{"visit": {}}`, `[`} {
			r.fails(driver.Request{Tool: "send", Payload: []byte(message)}, errdefs.PermissionDenied)
		}
	})
}

func TestConfinedWorkerLeavesHostToolsToOthers(t *testing.T) {
	floods := drivertest.Tool{Tool: driver.Tool{Name: "flood"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
		for range 1000 {
			go func() { _, _ = c.Host(ctx, "wait", nil) }()
		}
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}}
	change := func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Settings.Sandbox = "{}"
		l.Tools = append(l.Tools, floods)
	}
	inBubble(t, change, func(r *rig) {
		r.offerAll(func(ctx context.Context, _ []byte) ([]byte, error) { <-ctx.Done(); return nil, ctx.Err() }, "wait")
		r.offerAll(says("ok"), "search")
		r.ready()
		defer r.open(driver.Request{Tool: "flood"}).Close()
		synctest.Wait()
		r.must(asks("search"))
	})
}
