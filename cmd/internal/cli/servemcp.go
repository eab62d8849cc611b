//go:build !snakepit_nomcp

package cli

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
)

// hostWait is how long the first answer waits for the host. Some clients give up after five seconds.
const hostWait = time.Second

// serveMCP serves one client on standard input and output. It begins when the host is there, when the host begins
// to build an environment, or after hostWait.
// The knobs of MCP and the timeouts come from this command's own configuration, also when it uses a running host.
func (p *program) serveMCP(ctx context.Context, f callFlags, tools []string) error {
	c, err := p.configuration(f.config, f.hostFlags)
	if err != nil {
		return err
	}
	if len(tools) == 0 {
		tools = c.MCPTools
	}
	cfg := assembly.MCPConfig{Version: version(), Tools: tools, Knobs: &c.Settings, OwnsHost: f.adapter != "" || f.config != ""}
	var beginning sync.Once
	var serving sync.WaitGroup
	defer serving.Wait()
	var served error
	begin := func(h assembly.MCPHost, start assembly.MCPStart) {
		beginning.Do(func() {
			cfg.Host, cfg.Start = h, start
			serving.Go(func() { served = assembly.ServeMCP(ctx, cfg, p.stdin, p.stdout) })
		})
	}
	late := &lateHost{settled: make(chan struct{})}
	starting := envbuilder.WithObserver(ctx, func(string) (ended func()) {
		late.hasBuilt.Store(true)
		begin(late, late)
		return func() {}
	})
	serving.Go(func() {
		select {
		case <-time.After(hostWait):
			begin(late, late)
		case <-late.settled:
		}
	})
	err = p.call(starting, f, "", nil, func(ctx context.Context, h backend.Host, _ callFlags, _ string, _ []string) error {
		late.settle(h, nil)
		begin(backend.ForMCP{Host: h}, nil)
		serving.Wait()
		return output.UnlessDone(ctx, served)
	})
	late.settle(nil, err)
	return err
}

// lateHost is a host that is still being started.
type lateHost struct {
	backend.ForMCP // set before settled is closed, as err is

	err      error
	hasBuilt atomic.Bool
	settling sync.Once
	settled  chan struct{}
}

// Await implements assembly.MCPStart.
func (l *lateHost) Await(ctx context.Context) error {
	select {
	case <-l.settled:
		return l.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// HasBuilt implements assembly.MCPStart.
func (l *lateHost) HasBuilt() bool { return l.hasBuilt.Load() }

// settle records how the start has ended. Only its first call counts.
func (l *lateHost) settle(h backend.Host, err error) {
	l.settling.Do(func() {
		l.Host, l.err = h, err
		close(l.settled)
	})
}
