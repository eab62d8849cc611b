package host

import (
	"github.com/snakepit-go/snakepit/host/internal/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// Relays names the host tools by which the MCP servers of the other nodes are reached. [Host.Tools] leaves
// such tools out. Relays reads memory alone.
func (h *Host) Relays() (names []string) {
	for _, t := range h.catalog.All() {
		if toolcatalog.IsRelay(t.OfferedTool) {
			names = append(names, t.Name)
		}
	}
	return names
}

// namesRelay reports whether the call is a message to an MCP server. Users haven't made such a call, and its
// sender cancels it as soon as another node has answered. So no figure, list or trace has it.
func (c *Call) namesRelay() bool { return c.req.Pool == "" && toolhints.IsRelay(c.req.Tool) }
