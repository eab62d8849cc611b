package client_test

import (
	"context"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestClientOfOneNodeOutlivesIt(t *testing.T) {
	others := several(t, 1, nil)
	other := others[0]
	calls := 0
	named := startWith(t, rpc.Config{Version: "named", OtherNodes: func() []string { return []string{"unix:" + other.socket} }},
		tool("count", func(_ context.Context, call *drivertest.Call) ([]byte, error) { calls++; return call.Payload, nil }))
	proxy := listen(t)
	var relaying sync.WaitGroup
	relaying.Go(func() { relay(proxy, named.socket, nil, &relaying) })
	c, err := client.Dial(t.Context(), proxy.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = c.Close()
		relaying.Wait()
	}()
	call := func() {
		t.Helper()
		if err := c.Call(t.Context(), "count", map[string]int{}, nil); err != nil {
			t.Error(err)
		}
	}
	for range 4 {
		call()
	}
	if n := other.calls.Load(); calls != 4 || n != 0 {
		t.Errorf("the node that was named has run %d calls, and another one %d", calls, n)
	}
	_ = proxy.Close()
	named.stop()
	for range 4 {
		call()
	}
	if n := other.calls.Load(); n != 4 {
		t.Errorf("after that node's end the other one has run %d calls", n)
	}
	if st, err := c.Status(t.Context()); errdefs.ReasonOf(err) != errdefs.HostUnreachable {
		t.Errorf("the state of the node that was named is %v, %v", st, err)
	}
	other.stop()
	if err := c.Call(t.Context(), "count", map[string]int{}, nil); errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err) {
		t.Errorf("without any node: %v", err)
	}
}
