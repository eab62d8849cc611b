package toolhints

import "strings"

// RelayPrefix begins the name of a relay: a host tool by which workers and other nodes reach an MCP server.
const RelayPrefix = "snakepit-mcp."

// IsRelay reports whether a tool is a relay. No list of tools shows one.
func IsRelay(name string) bool { return strings.HasPrefix(name, RelayPrefix) }
