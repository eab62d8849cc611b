package rpc_test

import (
	"context"
	"net"
	"sync"
	"testing"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/sockets/socketstest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// fullHost starts a host that takes a number of clients, and returns a function that connects one.
func fullHost(t *testing.T, most int, tools ...drivertest.Tool) (connect func() *grpc.ClientConn) {
	t.Helper()
	t.Cleanup(func() { goleak.VerifyNone(t) })
	engine, err := host.New(host.Config{
		Launcher: &drivertest.Launcher{Tools: tools}, ShutdownTimeout: -1,
		Pools: []pool.Config{{Name: "main", Size: 8, Command: driver.Command{Path: "fake"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	socket := socketstest.Path(t)
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	live, end := context.WithCancel(context.Background())
	var all sync.WaitGroup
	all.Go(func() { _ = engine.Run(live) })
	all.Go(func() { _ = rpc.NewServer(engine, rpc.Config{MaxClients: func() int { return most }}).Serve(live, l) })
	t.Cleanup(func() { end(); all.Wait() })
	if err := engine.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return func() *grpc.ClientConn {
		conn, err := grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
}

func ping(t *testing.T, conn *grpc.ClientConn) {
	t.Helper()
	if _, err := snakepitv1.NewHostClient(conn).Ping(t.Context(), &snakepitv1.HostPingRequest{}); err != nil {
		t.Fatal(err)
	}
}

func TestIdleClientsMakeRoomAndConnectAgainByThemselves(t *testing.T) {
	connect := fullHost(t, 8, echo())
	clients := make([]*grpc.ClientConn, 30)
	for i := range clients {
		clients[i] = connect()
		ping(t, clients[i])
	}
	first := clients[0]
	for state := first.GetState(); state != connectivity.Idle; state = first.GetState() { // it was asked to leave
		first.WaitForStateChange(t.Context(), state)
	}
	for _, c := range clients {
		if _, err := snakepitv1.NewHostClient(c).Call(t.Context(), call("echo", "", "\x80")); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFullHostRefusesFurtherCallsButNoOperator(t *testing.T) {
	started, finish := make(chan struct{}, 8), make(chan struct{})
	connect := fullHost(t, 8, echo(), tool("wait", func(ctx context.Context, _ *drivertest.Call) ([]byte, error) {
		started <- struct{}{}
		select {
		case <-finish:
		case <-ctx.Done():
		}
		return []byte("\xc0"), nil
	}))
	var busy sync.WaitGroup
	for range 6 { // two of eight places are the operator's
		api := snakepitv1.NewHostClient(connect())
		busy.Go(func() {
			if _, err := api.Call(t.Context(), call("wait", "", "\x80")); err != nil {
				t.Errorf("a running call: %v", err)
			}
		})
		<-started
	}
	late := connect()
	_, err := snakepitv1.NewHostClient(late).Call(t.Context(), call("echo", "", "\x80"))
	if errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.RateLimited {
		t.Errorf("a call of the seventh client: %v, want rate_limited", err)
	}
	_, err = snakepitv1.NewHostClient(late).ListTools(t.Context(), &snakepitv1.ListToolsRequest{ForCall: &snakepitv1.Invocation{Tool: "echo"}})
	if errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.RateLimited {
		t.Errorf("a list that may wait: %v, want rate_limited", err)
	}
	for range 5 {
		ping(t, connect())
	}
	close(finish)
	busy.Wait()
	if _, err := snakepitv1.NewHostClient(late).Call(t.Context(), call("echo", "", "\x80")); err != nil {
		t.Errorf("once the others are idle: %v", err)
	}
}
