package toolhints

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/proto/values"
)

// RelayPrefix begins the name of a relay: a host tool by which workers and other nodes reach an MCP server.
const RelayPrefix = "snakepit-mcp."

// IsRelay reports whether a tool is a relay. No list of tools shows one.
func IsRelay(name string) bool { return strings.HasPrefix(name, RelayPrefix) }

// IsForOwnClient reports whether the arguments of a relay are a note or a question for the client of a call.
// Its other messages are those that nodes send each other.
func IsForOwnClient(args []byte) bool {
	var envelope struct {
		JSON []byte `json:"json"`
	}
	var message map[string]json.RawMessage
	if values.Decode(args, &envelope) != nil || json.Unmarshal(envelope.JSON, &message) != nil {
		return false
	}
	for key := range message {
		if key != "secret" && key != "note" && key != "question" {
			return false
		}
	}
	return true
}
