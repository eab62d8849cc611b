package httpapi_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

func TestListNamesAStartingPoolAndWaitsOnlyIfItWouldBeEmpty(t *testing.T) {
	t.Parallel()
	loaded, load := context.WithCancel(t.Context())
	defer load()
	launcher := &drivertest.Launcher{Tools: drivertest.ContractTools(), OnLaunch: func(_ context.Context, spec driver.Spec, _ int) error {
		if spec.Pool == "slow" {
			<-loaded.Done()
		}
		return nil
	}}
	command := driver.Command{Path: "fake"}
	engine, err := host.New(host.Config{Launcher: launcher, Pools: []pool.Config{{Name: "quick", Size: 1, Command: command}, {Name: "slow", Size: 1, Command: command}}})
	if err != nil {
		t.Fatal(err)
	}
	runUntilTheEnd(t, engine.Run)
	if err := engine.ReadyPool(t.Context(), "quick", 1); err != nil {
		t.Fatal(err)
	}
	h := &fakeHost{API: httpapi.API{Engine: engine, RPC: rpc.NewServer(engine, rpc.Config{})}}
	d := openDoor(t, h, shop(), access.Token{Name: "narrow", Role: access.Call, Pools: []string{"slow"}})

	partial := d.send("shop", "GET /openapi.json", "")
	if partial.header.Get("Snakepit-Starting") != "slow" || !strings.Contains(partial.body, "/v1/tools/echo") {
		t.Errorf("beside a pool that starts: %v, %.200s", partial.header, partial.body)
	}
	time.AfterFunc(100*time.Millisecond, load)
	whole := d.send("narrow", "GET /v1/tools", "")
	if whole.header.Get("Snakepit-Starting") != "" || !strings.Contains(whole.body, `"pool":"slow"`) {
		t.Errorf("with only that pool: %v, %.200s", whole.header, whole.body)
	}
}
