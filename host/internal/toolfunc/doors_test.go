package toolfunc_test

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/hosttest"
	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
)

type function = func(ctx context.Context, args []byte) ([]byte, error)

// door is one way to offer a function to the tools of the test's pool.
type door struct {
	name  string
	log   *text // what the program that offers the function logs
	offer func(t *testing.T, name string, f function)
	// call makes a call from within the function.
	call func(ctx context.Context, r driver.Request) error
}

// world is a node with two pools of one slot each, another node without a pool, and their
// clients.
type world struct {
	*testing.T

	pool  *host.Host
	doors []door
}

// newWorld starts all. In both pools, ml and gpu, the tool ask calls the host tool that its
// payload names, and echo gives its payload back.
func newWorld(t *testing.T) *world {
	t.Helper()
	t.Cleanup(func() { goleak.VerifyNone(t) })
	cluster := hosttest.NewCluster()
	t.Cleanup(cluster.Wait)
	here, there := &text{}, &text{}
	pool := pool.Config{Name: "ml", Command: driver.Command{Path: "fake"}, Size: 1}
	other := pool
	other.Name = "gpu"
	first, second := node(t, cluster, "n1", here, pool, other), node(t, cluster, "n2", there)
	awaitTool(second, "echo")
	a, b := serve(t, first), serve(t, second)
	return &world{T: t, pool: first, doors: []door{
		embedded("embedded", first, here), embedded("other-node", second, there),
		byClient(t, "client", a), byClient(t, "client-of-other-node", b),
		byClient(t, "client-of-both", a+","+b), byClient(t, "client-of-both-again", b+","+a), // one begins with each node
	}}
}

func node(t *testing.T, cluster *hosttest.Cluster, id string, log *text, pools ...pool.Config) *host.Host {
	t.Helper()
	member := cluster.Add(id)
	engine, err := host.New(host.Config{
		Node: id, Launcher: &drivertest.Launcher{Tools: tools()}, Pools: pools, Registry: member, Peers: member.Peers(), ShutdownTimeout: -1,
		Logger: logging.FromSlog(log.logger()),
	})
	if err != nil {
		t.Fatal(err)
	}
	member.OnOwner = engine.Peer().OwnerChanged
	member.Serve(engine)
	runUntilCleanup(t, func(ctx context.Context) error { return engine.Run(ctx) })
	if err := engine.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return engine
}

func tools() []drivertest.Tool {
	return []drivertest.Tool{
		{Tool: driver.Tool{Name: "ask"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			return c.Host(ctx, string(c.Payload), nil)
		}},
		{Tool: driver.Tool{Name: "echo"}, Run: func(_ context.Context, c *drivertest.Call) ([]byte, error) { return c.Payload, nil }},
	}
}

func runUntilCleanup(t *testing.T, run func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { cancel(); running.Wait() })
}

func embedded(name string, engine *host.Host, log *text) door {
	return door{
		name: name, log: log,
		offer: func(t *testing.T, name string, f function) {
			t.Helper()
			if _, err := engine.Offer(host.HostTool{Tool: driver.Tool{Name: name}, Exposed: true, Func: f}); err != nil {
				t.Fatal(err)
			}
		},
		call: func(ctx context.Context, r driver.Request) error { return call(ctx, engine, r) },
	}
}

// serve opens a node's API and returns its address.
func serve(t *testing.T, engine *host.Host) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "api.sock"))
	if err != nil {
		t.Fatal(err)
	}
	runUntilCleanup(t, func(ctx context.Context) error { return rpc.NewServer(engine, rpc.Config{}).Serve(ctx, l) })
	return l.Addr().String()
}

func byClient(t *testing.T, name, target string) door {
	t.Helper()
	log := &text{}
	c, err := client.Dial(t.Context(), target, client.WithLogger(log.logger()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return door{
		name: name, log: log,
		offer: func(t *testing.T, name string, f function) {
			t.Helper()
			if err := c.Offer(t.Context(), snakepit.HostTool{Name: name, Func: f}); err != nil {
				t.Fatal(err)
			}
		},
		call: func(ctx context.Context, r driver.Request) error {
			_, err := c.CallRaw(ctx, r.Tool, client.Payload{Data: r.Payload}, snakepit.Pool(r.Pool), snakepit.Session(string(r.Session)))
			return err
		},
	}
}

func call(ctx context.Context, engine *host.Host, r driver.Request) error {
	c, err := engine.Open(ctx, r)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Recv(ctx)
	return err
}

// offered offers a function by a door, and returns once the pool's node knows it.
func (w *world) offered(d door, name string, f function) {
	w.Helper()
	d.offer(w.T, name, f)
	awaitTool(w.pool, name)
}

// awaitTool returns once a node knows a tool.
func awaitTool(engine *host.Host, name string) {
	for !slices.ContainsFunc(engine.Tools(""), func(t driver.OfferedTool) bool { return t.Name == name }) {
		<-time.After(time.Millisecond)
	}
}

// text is a log in memory.
type text struct {
	mu  sync.Mutex // guards all
	all bytes.Buffer
}

func (l *text) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// Write implements io.Writer.
func (l *text) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(b)
}

// String is what was logged.
func (l *text) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.String()
}
