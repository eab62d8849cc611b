package cli

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
)

// startingHost is a host whose pools may still be starting.
type startingHost interface {
	ToolsFor(ctx context.Context, inv backend.Invocation, isStream bool) ([]snakepit.Tool, error)
}

// findTool finds what the host would run. If words need the tool's schema, it waits for a pool that starts,
// and says for how long: without the schema, v=1 is a number also for a text.
func findTool(ctx context.Context, e backend.Host, inv backend.Invocation, isStream bool, words []string) (_ snakepit.Tool, waited time.Duration, _ error) {
	tools, err := e.Tools(ctx)
	tool, isListed := chooseTool(tools, inv.Tool, inv.Pool)
	if wrapped, ok := e.(*closedOnce); ok {
		e = wrapped.Host
	}
	host, mayStart := e.(startingHost)
	if err != nil || isListed || !mayStart || len(words) == 0 {
		return tool, 0, err
	}
	began := time.Now()
	tools, err = host.ToolsFor(ctx, inv, isStream)
	tool, _ = chooseTool(tools, inv.Tool, inv.Pool)
	return tool, time.Since(began), asDeadline(err, inv)
}

// chooseTool finds what the host would run. A tool that isn't listed has no schema; the host then
// reports that the tool is missing, and suggests another tool.
func chooseTool(tools []snakepit.Tool, name, pool string) (_ snakepit.Tool, isListed bool) {
	for _, t := range tools {
		if t.Name == name && (pool == "" || t.Pool == pool) {
			return t, true
		}
	}
	return snakepit.Tool{Name: name}, false
}
