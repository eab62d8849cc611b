package host

import (
	"context"
	"path"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxConfinedAsks is how many host tools one worker with a sandbox may have running. All workers share
// HostToolLimit, and one of them must not be able to use it up.
const maxConfinedAsks = 32

// poolTools answers the calls that the workers of one pool make to the host, as far as the pool's configuration allows.
type poolTools struct {
	host *Host
	pool *pool.Pool

	mu   sync.Mutex // guards asks
	asks map[driver.WorkerID]int
}

// ServeTool implements driver.ToolServer.
func (t *poolTools) ServeTool(ctx context.Context, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	return t.serve(ctx, t.pool.Config(), from, inv)
}

// forWorker returns the server for a worker that begins with a configuration.
func (t *poolTools) forWorker(began *pool.Config) driver.ToolServer {
	if began.Settings.Sandbox == "" {
		return t
	}
	return confinedTools{t, began}
}

// confinedTools serves a worker with a sandbox. That worker is trusted no further when its pool loses the sandbox.
type confinedTools struct {
	tools *poolTools
	began *pool.Config
}

// ServeTool implements driver.ToolServer.
func (c confinedTools) ServeTool(ctx context.Context, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	conf := c.tools.pool.Config()
	if conf.Settings.Sandbox == "" {
		conf = c.began
	}
	return c.tools.serve(ctx, conf, from, inv)
}

func (t *poolTools) serve(ctx context.Context, conf *pool.Config, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	if conf.Settings.Sandbox != "" {
		if err := t.enter(from); err != nil {
			return nil, err
		}
		defer t.leave(from)
		inv = t.verified(from, inv)
		if toolhints.IsRelay(inv.Tool) && !toolhints.IsForOwnClient(inv.Payload) {
			return nil, errdefs.New(errdefs.PermissionDenied, "a worker with a sandbox may send only notes and questions to an MCP client")
		}
	}
	switch {
	case inv.Tool == jobwire.Tool:
		return t.serveJobs(ctx, conf.Settings.Sandbox != "", from, inv)
	case conf.HostTools == nil:
		return t.host.ServeTool(ctx, from, inv)
	case inv.Tool == toolcatalog.ListTool:
		return t.host.tools.ListOf(func(name string) bool { return allows(conf.HostTools, name) })
	case driver.IsReserved(inv.Tool), toolhints.IsRelay(inv.Tool): // These reach only the call's own session and client.
		return t.host.ServeTool(ctx, from, inv)
	case !allows(conf.HostTools, inv.Tool):
		e := errdefs.New(errdefs.PermissionDenied, "the workers of pool %s may not call the host tool %s", conf.Name, names.Cut(inv.Tool))
		e.Hint = "the pool's knob host_tools lists those that they may call"
		return nil, e
	}
	result, err := t.host.ServeTool(ctx, from, inv)
	if errdefs.ReasonOf(err) == errdefs.ToolNotFound {
		e := *errdefs.Of(err)
		e.Hint = "" // It may name tools that the pool isn't to know of.
		return nil, &e
	}
	return result, err
}

// verified replaces what a worker says about its call by what the engine knows of it.
func (t *poolTools) verified(from driver.WorkerID, inv driver.Invocation) driver.Invocation {
	known := driver.Invocation{Tool: inv.Tool, Payload: inv.Payload, Deadline: inv.Deadline}
	if line := t.pool.Descent(from, inv.ID); line != nil {
		known.ID = inv.ID
		known.Session, known.Epoch = line.Caller()
	}
	return known
}

func (t *poolTools) enter(from driver.WorkerID) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.asks[from] >= maxConfinedAsks {
		return errdefs.New(errdefs.QueueFull, "%d host tools run for this worker already, which is the most for one with a sandbox", maxConfinedAsks)
	}
	t.asks[from]++
	return nil
}

func (t *poolTools) leave(from driver.WorkerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.asks[from]--
	if t.asks[from] == 0 {
		delete(t.asks, from)
	}
}

// allows reports whether one of the patterns fits a name.
func allows(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // a wrong pattern fits nothing
		return ok
	})
}
