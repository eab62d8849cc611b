//go:build snakepit_nomcp

package cli

import (
	"context"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// serveMCP refuses before it starts a host or connects to a host.
func (*program) serveMCP(context.Context, callFlags, []string) error {
	e := errdefs.New(errdefs.Unimplemented, "this program was built with the tag snakepit_nomcp, which leaves MCP out")
	e.Hint = "use a snakepit that was built without that tag"
	return e
}
