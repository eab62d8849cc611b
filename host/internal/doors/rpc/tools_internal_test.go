package rpc

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestListForACallWaitsAsTheCallWould(t *testing.T) {
	t.Parallel()
	const start = 5 * time.Second
	type call = snakepitv1.Invocation
	narrowed := &access.Principal{Token: access.Token{Name: "shop", Role: access.Call, Pools: []string{"other"}}}
	for name, c := range map[string]struct {
		call      *call
		principal *access.Principal
		failure   error
		stopsAt   time.Duration
		waits     time.Duration
		tools     int
		reason    errdefs.Reason
	}{
		"no call":                     {},
		"the pool starts":             {call: &call{Tool: "echo"}, waits: start, tools: 1},
		"an unknown tool":             {call: &call{Tool: "ehco"}, waits: start, tools: 1},
		"an unknown pool":             {call: &call{Tool: "echo", Pool: "other"}},
		"the timeout ends":            {call: &call{Tool: "echo", CallId: "a", TimeoutUs: 1e6}, waits: time.Second, reason: errdefs.PoolStarting},
		"the start fails":             {call: &call{Tool: "echo", CallId: "a"}, failure: errors.New("no model"), waits: start, reason: errdefs.StartFailed},
		"the host stops":              {call: &call{Tool: "echo", CallId: "a"}, stopsAt: time.Second, waits: time.Second, reason: errdefs.Draining},
		"a token of another pool":     {call: &call{Tool: "echo", Pool: "ml"}, principal: narrowed},
		"that token asks for results": {call: &call{Tool: driver.Result, Pool: "ml", CallId: "a"}, principal: narrowed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				launcher := &drivertest.Launcher{Tools: []drivertest.Tool{{Tool: driver.Tool{Name: "echo"}}}}
				launcher.OnLaunch = func(ctx context.Context, _ driver.Spec, _ int) error {
					if !sleep.For(ctx, start) {
						return ctx.Err()
					}
					return c.failure
				}
				engine, err := host.New(host.Config{Launcher: launcher, Pools: []pool.Config{{Name: "ml", Size: 1, Command: driver.Command{Path: "fake"}}}})
				if err != nil {
					t.Fatal(err)
				}
				live, stop := context.WithCancel(t.Context())
				var running sync.WaitGroup
				defer running.Wait()
				defer stop()
				running.Go(func() { _ = engine.Run(live) }) // The list tells of a failed start.
				if c.stopsAt > 0 {
					time.AfterFunc(c.stopsAt, stop)
				}
				began := time.Now()
				list, err := (&api{engine: engine}).ListTools(access.With(t.Context(), cmp.Or(c.principal, access.Trusted())), &snakepitv1.ListToolsRequest{Pool: "ml", ForCall: c.call})
				if errdefs.ReasonOf(err) != c.reason || len(list.GetTools()) != c.tools || time.Since(began) != c.waits {
					t.Errorf("after %s: %v, %v", time.Since(began), list, err)
				}
			})
		})
	}
}
