package snakepittest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/snakepittest/internal/fakejobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/plugin/worker"
)

const (
	// startTimeout bounds the start, of which only an adapter's Setup takes time.
	startTimeout = 30 * time.Second
	// shutdownTimeout is how long calls may go on after Close. A real host gives them longer,
	// but in a test they are usually calls that nobody waits for.
	shutdownTimeout = time.Second
	// returnTimeout is how long Close waits for tools after their contexts have ended.
	returnTimeout = 5 * time.Second
)

// Pool is a pool whose workers are Go functions.
type Pool struct {
	// PoolConfig has the pool's name, size and queue. Its Command isn't used. Zero fields
	// mean the engine's defaults: the name "default", two workers, 1,000 waiting calls.
	host.PoolConfig

	// Adapter is what each worker serves. Its Setup, Close and Hooks run for each worker.
	Adapter worker.Adapter
}

// Host is a host whose tools are Go functions. It implements snakepit.Caller.
type Host struct {
	inprocess.Caller

	launcher *launcher
	jobs     *fakejobs.Queue
	stop     context.CancelFunc
	running  sync.WaitGroup
	err      error // how the engine ended; set when running is done

	closing sync.Once
	closed  error
}

var _ snakepit.Caller = (*Host)(nil)

// Start starts a host with one pool of two workers that have these tools. It returns when
// calls can be made, and ends the test if a tool can't be offered. The host ends with the
// test.
func Start(tb testing.TB, tools ...worker.Tool) *Host {
	tb.Helper()
	return StartPools(tb, Pool{Adapter: worker.Adapter{Name: "snakepittest", Tools: tools}})
}

// StartPools is [Start] for pools of your own, for example with one worker and no queue:
//
//	snakepittest.StartPools(t, snakepittest.Pool{
//		PoolConfig: host.PoolConfig{Size: 1, QueueSize: -1},
//		Adapter:    worker.Adapter{Tools: tools},
//	})
func StartPools(tb testing.TB, pools ...Pool) *Host {
	tb.Helper()
	h, err := open(tb.Output(), pools)
	if err != nil {
		tb.Fatalf("snakepittest: %v", err)
	}
	tb.Cleanup(func() {
		if err := h.Close(); err != nil {
			tb.Errorf("snakepittest: %v", err)
		}
	})
	return h
}

// Open is [StartPools] without a test, for TestMain and for examples. The host has to be
// closed.
func Open(pools ...Pool) (*Host, error) { return open(os.Stderr, pools) }

func open(log io.Writer, pools []Pool) (*Host, error) {
	pools = slices.Clone(pools)
	configs := make([]pool.Config, len(pools))
	for i := range pools {
		pools[i].Name = cmp.Or(pools[i].Name, "default")
		configs[i] = pools[i].PoolConfig
		configs[i].Command = driver.Command{Path: "snakepittest", Adapter: cmp.Or(pools[i].Adapter.Name, "snakepittest")}
	}
	l := newLauncher(pools)
	engine, err := host.New(host.Config{
		Pools: configs, Launcher: l, ShutdownTimeout: shutdownTimeout, KeepsBothForms: func() bool { return true },
		Logger: hclog.New(&hclog.LoggerOptions{Name: "snakepittest", Level: hclog.Warn, Output: log}),
	})
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	h := &Host{Caller: inprocess.Caller{Engine: engine}, launcher: l, jobs: fakejobs.New(engine), stop: stop}
	h.Jobs = h.serveJobs
	h.running.Go(func() { h.err = engine.Run(ctx) })
	ready, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := engine.Ready(ready); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return h, nil
}

// Close implements snakepit.Caller. It gives running calls a second to finish, and returns
// when all tools have returned. It fails if a tool goes on although its context has ended.
// A second Close does nothing and returns the same error. The test's end calls it too.
func (h *Host) Close() error {
	h.closing.Do(func() { h.closed = h.end() })
	return h.closed
}

func (h *Host) end() error {
	h.stop()
	h.running.Wait()
	h.jobs.Close()
	var waiting sync.WaitGroup
	returned := make(chan struct{})
	waiting.Go(func() {
		defer close(returned)
		h.launcher.workers.Wait()
	})
	select {
	case <-returned:
		return h.err
	case <-time.After(returnTimeout):
		return errors.Join(h.err, fmt.Errorf("still running %s after the end of its context: %s; a tool returns when its ctx is done", returnTimeout, h.launcher.stuck()))
	}
}
