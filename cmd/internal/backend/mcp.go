package backend

import (
	"context"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/values"
)

// ForMCP is a host as an MCP server needs it.
type ForMCP struct{ Host }

// Tools implements assembly.MCPHost.
func (h ForMCP) Tools(ctx context.Context) (all []driver.OfferedTool, err error) {
	tools, err := h.Host.Tools(ctx)
	for _, t := range tools {
		all = append(all, driver.OfferedTool{Pool: t.Pool, Tool: driver.Tool{
			Name: t.Name, Description: t.Description, InputSchema: t.InputSchema, OutputSchema: t.OutputSchema, Stream: t.Stream, InputStream: t.InputStream, Idempotent: t.Idempotent,
		}})
	}
	return all, err
}

// Run implements assembly.MCPHost.
func (h ForMCP) Run(ctx context.Context, r driver.Request, each func(driver.Message) error) error {
	inv := Invocation{Tool: r.Tool, Pool: r.Pool, Session: string(r.Session), Concurrent: r.Concurrent, Declared: r.Declared, Metadata: r.Metadata, ID: r.CallID}
	inv.MustExist = r.MustExist
	inv.OnProgress = func(p snakepit.Progress) {
		_ = each(driver.Message{Progress: new(driver.Progress(p))}) // it may be dropped
	}
	if err := values.Decode(r.Payload, &inv.Args); err != nil {
		return err
	}
	result, err := h.Call(ctx, inv)
	if err != nil {
		return err
	}
	return each(driver.Message{Payload: result, Last: true})
}

// PoolsOfSession implements assembly.MCPHost.
func (h ForMCP) PoolsOfSession(ctx context.Context, id string) driver.Session {
	s, _ := h.Session(ctx, id) // A token with the role call sees no sessions.
	return driver.Session{Pool: s.Pool, FormerPools: s.FormerPools}
}

// StartingPools names the pools that have no worker yet, and will probably get one. An empty name is any pool.
func (h ForMCP) StartingPools(ctx context.Context) (names []string) {
	status, _ := h.Status(ctx)                                // Tools reports a host that is away.
	if len(status.Pools) == 0 && status.State == "starting" { // A token with the role call sees no pools.
		return []string{""}
	}
	for _, p := range status.Pools {
		if p.Ready == 0 && p.Size > 0 && p.LastStartError == "" {
			names = append(names, p.Name)
		}
	}
	return names
}
