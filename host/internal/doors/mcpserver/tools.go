package mcpserver

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// offerKey is how clients name a tool, a prompt or a resource.
type offerKey struct {
	kind toolhints.Kind
	name string // of a resource: its URI or template
}

// offer brings the lists up to date. It passes on only what has changed, because the SDK announces each
// addition to the clients, even of an unchanged tool.
func (s *server) offer(ctx context.Context) {
	s.listing.Lock()
	defer s.listing.Unlock()
	all, isStarting, err := s.list(access.With(ctx, s.rights))
	if err != nil {
		return // the host is away, and calls say so
	}
	now := s.byKey(all)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isStarting {
		s.startingSince = time.Time{}
	} else if s.startingSince.IsZero() {
		s.startingSince = time.Now()
	}
	if s.offered != nil && !maps.Equal(s.offered, now) {
		s.hasChanged.Store(true)
	}
	s.hasSeveralPools.Store(hasSeveralPools(all))
	for key := range s.offered {
		if _, stays := now[key]; !stays {
			s.remove(key)
		}
	}
	for key, t := range now {
		if s.offered[key] != t {
			s.add(key, t)
		}
	}
	s.offered = now
	s.rivals = s.rivalsAmong(all)
}

func (s *server) find(kind toolhints.Kind, name string) (driver.OfferedTool, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, found := s.offered[offerKey{kind, name}]
	return t, found
}

func (s *server) byKey(all []driver.OfferedTool) map[offerKey]driver.OfferedTool {
	offered, named := map[offerKey]driver.OfferedTool{}, map[toolhints.Kind][]driver.OfferedTool{}
	for _, t := range slices.Backward(all) { // Of two resources with one URI, the first is listed, and neither is read.
		hints := toolhints.Of(t.Tool)
		switch {
		case t.InputStream != "", driver.IsReserved(t.Name), toolhints.IsRelay(t.Name):
		case !access.Matches(s.Tools, cmp.Or(hints.Completes, t.Name)):
		case hints.Kind == toolhints.Resource:
			offered[offerKey{hints.Kind, hints.URI}] = t
		case hints.Kind == toolhints.Completion:
			offered[offerKey{hints.Kind, completionName(t.Pool, hints.Completes, hints.Argument)}] = t
		default:
			named[hints.Kind] = append(named[hints.Kind], t)
		}
	}
	for kind, tools := range named {
		for name, t := range byName(tools) {
			offered[offerKey{kind, name}] = t
		}
	}
	return offered
}

func (s *server) add(key offerKey, t driver.OfferedTool) {
	switch key.kind {
	case toolhints.Tool:
		s.mcp.AddTool(s.describeTool(key.name, t.Tool), func(ctx context.Context, r *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
			return s.callTool(ctx, t, r)
		})
	case toolhints.Resource:
		s.addResource(t)
	case toolhints.Prompt:
		s.addPrompt(key.name, t)
	case toolhints.Completion: // No list has it.
	}
}

func (s *server) remove(key offerKey) {
	switch key.kind {
	case toolhints.Tool:
		s.mcp.RemoveTools(key.name)
	case toolhints.Resource:
		delete(s.templates, key.name)
		s.mcp.RemoveResources(key.name)
		s.mcp.RemoveResourceTemplates(key.name)
	case toolhints.Prompt:
		s.mcp.RemovePrompts(key.name)
	case toolhints.Completion: // No list has it.
	}
}

// describeTool is describe for this server's clients and knobs.
func (s *server) describeTool(name string, t driver.Tool) *mcp.Tool {
	tool := describe(name, t)
	if s.lacksSessions && !declaresSession(t) {
		input, _ := tool.InputSchema.(jsontool.Schema)
		addSessionArgument(input, mustNameSession)
	}
	if output := s.resultForm().schema(t); output != nil {
		tool.OutputSchema = output
	}
	return tool
}

func addSessionArgument(input jsontool.Schema, description string) {
	properties, _ := input["properties"].(jsontool.Schema)
	properties[sessionArgument] = jsontool.Schema{"type": "string", "description": description}
}

func describe(name string, t driver.Tool) *mcp.Tool {
	input, hints := mcptool.InputSchema(t), toolhints.Of(t)
	if !declaresSession(t) {
		addSessionArgument(input, mayNameSession)
	}
	return &mcp.Tool{Name: name, Title: hints.Title, Description: t.Description, InputSchema: input, Annotations: &mcp.ToolAnnotations{
		Title: hints.Title, IdempotentHint: t.Idempotent, ReadOnlyHint: hints.ReadOnly, DestructiveHint: hints.Destructive, OpenWorldHint: hints.OpenWorld,
	}}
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
