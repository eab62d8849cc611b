package toolhints

import (
	"encoding/json"
	"strings"

	"github.com/snakepit-go/snakepit/proto/values"
)

// RelayPrefix begins the name of a relay: a host tool by which workers and other nodes reach an MCP server.
const RelayPrefix = "snakepit-mcp."

// EndpointRelay begins the names of the relays of HTTP endpoints, which share their clients. Any other relay is
// offered for as long as its one client is connected.
const EndpointRelay = RelayPrefix + "http."

// AddressKey is the metadata that tells a worker how to reach the MCP client of its call. The value begins with the
// relay's name, without RelayPrefix, and a comma.
const AddressKey = "snakepit-mcp"

// ClientRelay returns the relay that ends with the connection of a call's MCP client. It's empty if there is none.
func ClientRelay(metadata map[string]string) string {
	const maxName = 64
	name, _, _ := strings.Cut(metadata[AddressKey], ",")
	if name == "" || len(name) > maxName || strings.HasPrefix(RelayPrefix+name, EndpointRelay) {
		return ""
	}
	return RelayPrefix + name
}

// CompanionOf names the session in which MCP calls run in a pool, if another pool has the session that they name.
// It begins with that name, and so has the same owner. Closing a session closes its companions.
func CompanionOf(session, pool string) string { return session + companionMark + pool }

const companionMark = "@mcp:"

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
