package mcpserver

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/jsontool"
)

// sessionArgument names a session. The newest revision of the protocol has none of its own.
const sessionArgument = "snakepit_session"

// offerTools brings the list up to date. The SDK announces each change, also of nothing.
func (s *server) offerTools(ctx context.Context) {
	all, err := s.Host.Tools(access.With(ctx, s.principal))
	if err != nil {
		return // the host is away, and calls say so
	}
	now := byName(slices.DeleteFunc(all, func(t driver.OfferedTool) bool { return !jsontool.Callable(t.Tool) || !access.Matches(s.Tools, t.Name) }))
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.offered {
		if _, stays := now[name]; !stays {
			s.mcp.RemoveTools(name)
		}
	}
	for name, t := range now {
		if s.offered[name] != t {
			s.mcp.AddTool(describe(name, t.Tool), func(ctx context.Context, r *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
				return s.call(ctx, t, r), nil
			})
		}
	}
	s.offered = now
}

// byName has names without dots, which some models refuse. Tools whose names would be the same keep
// their dots, and get their pools' names in front.
func byName(all []driver.OfferedTool) map[string]driver.OfferedTool {
	same, named := map[string][]driver.OfferedTool{}, map[string]driver.OfferedTool{}
	for _, t := range all {
		name := strings.ReplaceAll(t.Name, ".", "_")
		same[name] = append(same[name], t)
	}
	for _, name := range slices.Sorted(maps.Keys(same)) {
		for _, t := range same[name] {
			own := name
			if len(same[name]) > 1 {
				own = cmp.Or(t.Pool, "host") + "__" + t.Name
			}
			named[own] = t
		}
	}
	return named
}

func describe(name string, t driver.Tool) *mcp.Tool {
	input := jsontool.Input(t)
	jsontool.Walk(input, func(part jsontool.Schema) { delete(part, "x-mcp-header") }) // a wrong one makes AddTool panic
	properties, _ := input["properties"].(jsontool.Schema)
	properties[sessionArgument] = jsontool.Schema{"type": "string", "description": "Optional. Calls with the same name here share their state."}
	tool := &mcp.Tool{Name: name, Description: t.Description, InputSchema: input, Annotations: &mcp.ToolAnnotations{IdempotentHint: t.Idempotent}}
	if result := jsontool.Output(t); isStructured(t) {
		// Clients of older revisions take only objects.
		tool.OutputSchema = jsontool.Wrap(result, jsontool.Schema{"type": "object", "properties": jsontool.Schema{"result": result}})
	}
	return tool
}

func isStructured(t driver.Tool) bool { return len(jsontool.Output(t)) > 0 && !jsontool.GivesFile(t) }
