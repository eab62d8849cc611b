//go:build !snakepit_nomcp

package assembly

import (
	"context"
	"io"
	"slices"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// newMCP makes the endpoint behind the route /mcp.
func (h *Host) newMCP(api httpapi.API) *mcpserver.Endpoint {
	knobs := h.set.host
	served := mcpHost{api, h}
	cfg := mcpserver.Config{Host: served, Cluster: served, Version: h.record.Version, Tools: knobs.MCPTools, Knobs: &knobs}
	return &mcpserver.Endpoint{Config: cfg}
}

// mcpHost is the HTTP API with what MCP needs besides: resources, prompts and relays.
type mcpHost struct {
	httpapi.API

	host *Host
}

func (m mcpHost) Tools(ctx context.Context) ([]driver.OfferedTool, error) {
	isHidden := func(t driver.OfferedTool) bool { return !access.Of(ctx).Sees(t) }
	return slices.DeleteFunc(m.Engine.Tools(""), isHidden), nil
}

func (m mcpHost) Offer(ctx context.Context, tool snakepit.HostTool) error {
	return m.host.Offer(ctx, tool)
}

func (m mcpHost) PoolsOfSession(ctx context.Context, id string) driver.Session {
	own := driver.SessionID(access.Of(ctx).Own(id))
	if m.host.registry != nil { // SessionDetails would ask the session's node.
		record, _ := m.host.registry.Session(ctx, own) // An unknown session is in no pool.
		return record
	}
	details, _ := m.Engine.SessionDetails(ctx, own)
	return details.Session
}

func (m mcpHost) IsNode() bool { return m.host.node != nil }

func (m mcpHost) Relays() []string { return m.Engine.Relays() }

// checkMCP accepts every configuration, because this program has MCP.
func (*settings) checkMCP() error { return nil }

// These describe what [ServeMCP] serves.
type (
	// MCPConfig says what is offered.
	MCPConfig = mcpserver.Config
	// MCPHost has the tools. It may be the client of another process.
	MCPHost = mcpserver.Host
	// MCPStart is the start of an MCPHost that doesn't exist yet.
	MCPStart = mcpserver.Start
)

// ServeMCP serves one MCP client on two streams, until its input or ctx ends.
func ServeMCP(ctx context.Context, cfg MCPConfig, in io.Reader, out io.Writer) error {
	return mcpserver.ServeStdio(ctx, cfg, in, out)
}
