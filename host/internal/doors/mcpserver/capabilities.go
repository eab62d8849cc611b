package mcpserver

import (
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// missingCapability returns the protocol's error for a call that has failed because its client of a stateless
// revision takes no questions of a kind. It returns nil for any other end.
func missingCapability(c *client, end *mcptool.End) error {
	if !c.stateless || end.Reason != errdefs.Unimplemented {
		return nil
	}
	for capability, letter := range map[string]string{"elicitation": canElicit, "sampling": canSample} {
		// snakepit/mcp/_questions.py writes this text.
		isCause := strings.Contains(end.Failure, "the tool can't use "+capability+": the MCP client doesn't support that")
		if isCause && !strings.Contains(c.abilities, letter) {
			return errUndeclared(end.Failure, object{capability: object{}})
		}
	}
	return nil
}

func errUndeclared(message string, capabilities object) error {
	data := encode(object{"requiredCapabilities": capabilities})
	return &jsonrpc.Error{Code: mcp.CodeMissingRequiredClientCapabilities, Message: message, Data: data}
}
