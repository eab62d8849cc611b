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

// sessionArgument names a session. The newest revision of the protocol has no sessions of its own.
const sessionArgument = "snakepit_session"

// offerTools brings the list of tools up to date. It passes on only the tools that have changed,
// because the SDK announces each AddTool to the clients, even for an unchanged tool.
func (s *server) offerTools(ctx context.Context) {
	all, err := s.Host.Tools(access.With(ctx, s.principal))
	if err != nil {
		return // the host is away, and calls say so
	}
	isHidden := func(t driver.OfferedTool) bool { return !jsontool.Callable(t.Tool) || !access.Matches(s.Tools, t.Name) }
	now := byName(slices.DeleteFunc(all, isHidden))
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

// byName gives the tools names without dots, because some models refuse dots. Tools whose names
// would be the same keep their dots, and get their pools' names in front.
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
	jsontool.Walk(input, func(part jsontool.Schema) { delete(part, "x-mcp-header") }) // A wrong x-mcp-header makes AddTool panic.
	properties, _ := input["properties"].(jsontool.Schema)
	properties[sessionArgument] = jsontool.Schema{"type": "string", "description": "Optional. Calls with the same name here share their state."}
	tool := &mcp.Tool{Name: name, Description: t.Description, InputSchema: input, Annotations: &mcp.ToolAnnotations{IdempotentHint: t.Idempotent}}
	if isStructured(t) {
		result := jsontool.Output(t)
		jsontool.Walk(result, dropTimeFormat)
		// Clients of older revisions take only objects.
		tool.OutputSchema = jsontool.Wrap(result, jsontool.Schema{"type": "object", "properties": jsontool.Schema{"result": result}})
	}
	return tool
}

// dropTimeFormat removes the formats of times. Clients refuse a result that doesn't fit its format,
// and these formats allow neither a naive time nor the name of a zone.
func dropTimeFormat(part jsontool.Schema) {
	if format, _ := part["format"].(string); format == "date-time" || format == "time" {
		delete(part, "format")
	}
}

func isStructured(t driver.Tool) bool { return len(jsontool.Output(t)) > 0 && !jsontool.GivesFile(t) }
