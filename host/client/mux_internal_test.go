//go:build unix

package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// localClient is a client on a host's Unix socket. The tool runs until its call is cancelled or the
// gate opens if its arguments are "wait", and else echoes them.
type localClient struct {
	*Client
	t              *testing.T
	address        string
	began, stopped chan struct{}
	gate           chan struct{}
	stopAPI        func()
}

func newLocalClient(t *testing.T, cfg rpc.Config) *localClient {
	t.Helper()
	c := &localClient{t: t, began: make(chan struct{}, 1), stopped: make(chan struct{}, 1), gate: make(chan struct{})}
	engine, err := host.New(host.Config{
		Launcher: &drivertest.Launcher{Tools: []drivertest.Tool{{Tool: driver.Tool{Name: "echo"}, Run: c.echo}}},
		Pools:    []pool.Config{{Size: 2, QueueSize: 20_000, Command: driver.Command{Path: "fake"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("/tmp", "sp") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	l, err := new(net.ListenConfig).Listen(t.Context(), "unix", filepath.Join(dir, "api"))
	if err != nil {
		t.Fatal(err)
	}
	apiCtx, endAPI := context.WithCancel(t.Context())
	var running, serving sync.WaitGroup
	running.Go(func() { _ = engine.Run(t.Context()) })
	serving.Go(func() { _ = rpc.NewServer(engine, cfg).Serve(apiCtx, l) })
	c.stopAPI = func() { endAPI(); serving.Wait() }
	t.Cleanup(func() { c.stopAPI(); running.Wait() })
	c.address = l.Addr().String()
	c.dial(t)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// dial gives c a new client.
func (c *localClient) dial(t *testing.T) {
	t.Helper()
	dialed, err := Dial(t.Context(), c.address)
	if err != nil {
		t.Fatal(err)
	}
	c.Client = dialed
}

func (c *localClient) echo(ctx context.Context, call *drivertest.Call) ([]byte, error) {
	if string(call.Payload) == "wait" {
		c.began <- struct{}{}
		select {
		case <-c.gate:
		case <-ctx.Done():
			c.stopped <- struct{}{}
			return nil, ctx.Err()
		}
	}
	return call.Payload, nil
}

func (c *localClient) call(ctx context.Context, text string, opts ...snakepit.CallOption) error {
	got, err := c.CallRaw(ctx, "echo", Payload{Data: []byte(text)}, opts...)
	if err == nil && string(got) != text {
		err = errors.New("the result of another call")
	}
	return err
}

// wait returns once a call runs.
func (c *localClient) wait(ctx context.Context, opts ...snakepit.CallOption) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- c.call(ctx, "wait", opts...) }()
	<-c.began
	return ended
}

// onEachCarrier runs a test with a socket of the mux's own, and with a host whose descriptors are too few for that.
func onEachCarrier(t *testing.T, cfg rpc.Config, test func(*localClient)) {
	t.Helper()
	t.Run("socket", func(t *testing.T) { test(newLocalClient(t, cfg)) })
	t.Run("gRPC", func(t *testing.T) {
		cfg.MaxClients = func() int { return 3 }
		test(newLocalClient(t, cfg))
	})
}

func TestManyCallsOfAnySizeGetTheirOwnResults(t *testing.T) {
	onEachCarrier(t, rpc.Config{}, func(c *localClient) {
		t := c.t
		var callers sync.WaitGroup
		for i := range 300 {
			callers.Go(func() {
				size := []int{1, 100, 20_000, 70_000}[i%4]
				if i%100 == 0 {
					size = 1 << 20
				}
				if err := c.call(t.Context(), string(bytes.Repeat(fmt.Append(nil, i), size))); err != nil {
					t.Errorf("call %d: %v", i, err)
				}
			})
		}
		callers.Wait()
	})
}

func TestMuxedCallsFailAsRequestsDo(t *testing.T) {
	onEachCarrier(t, rpc.Config{}, func(c *localClient) {
		t := c.t
		var ways [2][]errdefs.Error
		for i, way := range []context.Context{t.Context(), metadata.AppendToOutgoingContext(t.Context(), "by", "grpc")} {
			for _, kind := range [][]snakepit.CallOption{nil, {snakepit.OnProgress(func(snakepit.Progress) {})}} {
				ctx, cancel := context.WithCancel(way)
				cancelled := c.wait(ctx, kind...)
				cancel()
				<-c.stopped
				for _, err := range []error{
					<-cancelled, c.call(ctx, "a", kind...), c.call(way, "a", append(kind, snakepit.Pool("none"))...),
					c.call(way, "a", append(kind, snakepit.Session("\xff"))...),
				} {
					e := errdefs.Of(err)
					ways[i] = append(ways[i], errdefs.Error{Reason: e.Reason, Message: e.Message, Hint: e.Hint, MayHaveRun: e.MayHaveRun})
				}
			}
		}
		if !reflect.DeepEqual(ways[0], ways[1]) {
			t.Errorf("muxed %#v\nalone %#v", ways[0], ways[1])
		}
	})
}

func TestMuxedCallThatIsCutOffMayHaveRun(t *testing.T) {
	for want, cut := range map[errdefs.Reason]func(*localClient){
		errdefs.Draining:        func(c *localClient) { _ = c.Close() },
		errdefs.HostUnreachable: func(c *localClient) { c.stopAPI() },
	} {
		onEachCarrier(t, rpc.Config{StopTimeout: func() time.Duration { return time.Millisecond }}, func(c *localClient) {
			t := c.t
			waiting := c.wait(t.Context())
			cut(c)
			if err := <-waiting; errdefs.ReasonOf(err) != want || !errdefs.MayHaveRun(err) {
				t.Errorf("%v, want %s", err, want)
			}
			<-c.stopped
		})
	}
}

func TestStoppingHostWaitsForMuxedCallsAndNotForTheirMux(t *testing.T) {
	onEachCarrier(t, rpc.Config{StopTimeout: func() time.Duration { return time.Hour }}, func(c *localClient) {
		t := c.t
		waiting := c.wait(t.Context())
		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(c.stopAPI)
		var refusal error
		for refusal == nil {
			refusal = c.call(t.Context(), "a")
		}
		close(c.gate)
		if err := <-waiting; err != nil || errdefs.MayHaveRun(refusal) {
			t.Errorf("the running call: %v; the refused one: %v", err, refusal)
		}
	})
}

func TestNamedCallOutlivesItsMuxButNotItsCancel(t *testing.T) {
	onEachCarrier(t, rpc.Config{}, func(c *localClient) {
		t := c.t
		ctx, cancel := context.WithCancel(t.Context())
		c.wait(ctx, snakepit.CallID("cancelled"))
		cancel()
		<-c.stopped

		lost := c.wait(t.Context(), snakepit.CallID("lost"))
		_ = c.Close()
		<-lost
		c.dial(t)
		close(c.gate)
		if err := c.call(t.Context(), "wait", snakepit.CallID("lost")); err != nil || len(c.began) > 0 {
			t.Errorf("%v; it has run again: %t", err, len(c.began) > 0)
		}
	})
}

func TestCloseWhileTheMuxOpens(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := newLocalClient(t, rpc.Config{})
	for round := range 400 {
		brief, err := Dial(t.Context(), c.address)
		if err != nil {
			t.Fatal(err)
		}
		var calling sync.WaitGroup
		calling.Go(func() { _, _ = brief.CallRaw(t.Context(), "echo", Payload{Data: []byte("x")}) })
		time.Sleep(time.Duration(round) * 3 * time.Microsecond) // Each round closes at another moment of the opening.
		_ = brief.Close()
		calling.Wait()
	}
	if err := c.call(t.Context(), "after"); err != nil {
		t.Error(err)
	}
}

func TestCloseLosesNoCancel(t *testing.T) {
	onEachCarrier(t, rpc.Config{}, func(c *localClient) {
		t := c.t
		for round := range 20 {
			ctx, cancel := context.WithCancel(t.Context())
			first := c.wait(ctx, snakepit.CallID(fmt.Sprint("a", round)))
			second := c.wait(ctx, snakepit.CallID(fmt.Sprint("b", round)), snakepit.Timeout(time.Hour))
			cancel()
			_ = c.Close()
			<-first
			<-second
			<-c.stopped
			<-c.stopped
			c.dial(t)
		}
	})
}
