package mcpserver

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// The SDK panics at a schema that it doesn't like, and a client's host tool can have any.
func FuzzAnySchemaCanBeOffered(f *testing.F) {
	for _, seed := range []string{"", "[]", `{"type": "array"}`, `{"properties": {"a": {"x-mcp-header": " "}}}`, `{"properties": {"a": {"X-MCP-Header": " "}}}`, `{"maximum": 1e999}`} {
		f.Add(seed)
	}
	f.Fuzz(func(_ *testing.T, schema string) {
		newServer(newNode(Config{}), nil).mcp.AddTool(describe("t", driver.Tool{InputSchema: schema, OutputSchema: schema}), nil)
	})
}
