package mcpserver

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/mcpjobs"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startPoll is how often a request that waits for a pool looks again.
const startPoll = 100 * time.Millisecond

// list returns the host's tools, and the pools that it lacks because they are starting.
func (s *server) list(ctx context.Context) (all []driver.OfferedTool, starting []string, err error) {
	// A pool may get ready between the two questions, so this one comes first.
	if host, ok := s.Host.(interface {
		StartingPools(ctx context.Context) []string
	}); ok {
		starting = host.StartingPools(ctx)
	}
	all, err = s.Host.Tools(ctx)
	starting = slices.DeleteFunc(starting, func(pool string) bool {
		return slices.ContainsFunc(all, func(t driver.OfferedTool) bool { return t.Pool == pool })
	})
	return all, starting, err
}

// withStarted holds a request back whose answer would lack the tools of a pool that starts. A client that
// lists once would keep that answer.
func (s *server) withStarted(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		began := time.Now()
		for {
			starting := s.startingPools()
			if len(starting) == 0 || !s.needsAllTools(method, r) {
				return next(ctx, method, r)
			}
			if time.Since(began) >= s.Knobs.CallTimeout {
				e := errdefs.New(errdefs.PoolStarting, "the tools of pool %s aren't known yet, because it's still starting; nothing has run", starting[0])
				e.Hint = "ask again"
				return nil, protocolError(mcpjobs.Failed(e))
			}
			select {
			case <-time.After(startPoll):
				s.offer(ctx)
			case <-ctx.Done():
				return nil, errdefs.Ended(ctx, "while a pool was starting")
			}
		}
	}
}

func (s *server) startingPools() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.starting
}

func (s *server) needsAllTools(method string, r mcp.Request) bool {
	if call, isCall := r.GetParams().(*mcp.CallToolParamsRaw); isCall {
		_, isKnown := s.find(toolhints.Tool, call.Name)
		return !isKnown
	}
	subject, _, _ := strings.Cut(method, "/")
	return slices.Contains([]string{"tools", "prompts", "resources", "completion", "tasks"}, subject)
}
