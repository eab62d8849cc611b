//go:build snakepit_nomcp

package assembly

import (
	"context"
	"net/http"

	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const noMCP = "this program was built with the tag snakepit_nomcp, which leaves MCP out"

// absentMCP answers at the route /mcp that this program has no MCP.
type absentMCP struct{}

func (*Host) newMCP(httpapi.API) absentMCP { return absentMCP{} }

// Serve refuses every request.
func (absentMCP) Serve(http.ResponseWriter, *http.Request) error {
	e := errdefs.New(errdefs.Unimplemented, noMCP)
	e.Hint = "build the host without that tag, or call the tools at /v1/tools/NAME"
	return e
}

// Run has nothing to do.
func (absentMCP) Run(context.Context) {}

// Inherit has nothing to do.
func (absentMCP) Inherit([]byte) {}

// Erase has nothing to do.
func (absentMCP) Erase([]string) {}

// Sessions returns none.
func (absentMCP) Sessions() []byte { return nil }

// checkMCP refuses the knob mcp_tools, unless it's empty as by default.
func (s *settings) checkMCP() error {
	if len(s.host.MCPTools) == 0 {
		return nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "mcp_tools (%s) can't be used: %s", s.loaded.Origin("mcp_tools"), noMCP)
	e.Hint = "build the program without that tag, or don't set the knob"
	return e
}
