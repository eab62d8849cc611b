package cli

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/host/backend"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// schemaWait is how long a call without a timeout of its own waits for a tool's schema.
	schemaWait = 30 * time.Second
	schemaPoll = 100 * time.Millisecond
	// keptForCall is the end of a timeout, in which the call itself waits. The host then says why it can't run.
	keptForCall = time.Second
)

// findTool finds what the host would run, and returns what is left of the call's timeout. If words need the
// tool's schema, it waits for a pool that starts: without the schema, v=1 is a number also for a text.
func findTool(ctx context.Context, e backend.Host, f callFlags, name string, words []string) (snakepit.Tool, time.Duration, error) {
	began, left, patience := time.Now(), f.timeout, schemaWait
	if f.timeout > 0 {
		patience = f.timeout - keptForCall
	}
	for mayCome := len(words) > 0; ; {
		tools, err := e.Tools(ctx)
		tool := chooseTool(tools, name, f.pool)
		if err != nil || slices.Contains(tools, tool) || !mayCome || time.Since(began) >= patience {
			return tool, left, err
		}
		// A pool may have got ready since the list was made, so one more list follows in any case.
		mayCome = isStarting(ctx, e, f.pool)
		if !mayCome {
			continue
		}
		if !sleep.For(ctx, schemaPoll) {
			return tool, left, errdefs.Ended(ctx, "while a pool was starting")
		}
		if f.timeout > 0 {
			left = max(f.timeout-time.Since(began), keptForCall)
		}
	}
}

// chooseTool finds what the host would run. A tool that isn't listed has no schema; the host then
// reports that the tool is missing, and suggests another tool.
func chooseTool(tools []snakepit.Tool, name, pool string) snakepit.Tool {
	for _, t := range tools {
		if t.Name == name && (pool == "" || t.Pool == pool) {
			return t
		}
	}
	return snakepit.Tool{Name: name}
}

// isStarting reports whether a pool starts; an empty name is any pool.
func isStarting(ctx context.Context, e backend.Host, pool string) bool {
	return slices.ContainsFunc(backend.ForMCP{Host: e}.StartingPools(ctx), func(starting string) bool {
		return pool == "" || starting == "" || starting == pool
	})
}
