package mcpserver

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// maxCompletions is the protocol's limit.
const maxCompletions = 100

func (s *server) addPrompt(name string, t driver.OfferedTool) {
	prompt := &mcp.Prompt{Name: name, Title: toolhints.Of(t.Tool).Title, Description: t.Description}
	for _, p := range mcptool.Parameters(t.Tool) {
		prompt.Arguments = append(prompt.Arguments, &mcp.PromptArgument{Name: p.Name, Description: p.Description, Required: p.Required})
	}
	s.mcp.AddPrompt(prompt, func(ctx context.Context, r *mcp.GetPromptRequest) (*mcp.GetPromptResult, error) {
		return s.getPrompt(ctx, t, r.Params)
	})
}

func (s *server) getPrompt(ctx context.Context, t driver.OfferedTool, p *mcp.GetPromptParams) (*mcp.GetPromptResult, error) {
	out := s.call(ctx, invocation{tool: t, arguments: argumentsOf(t, p.Arguments), state: p.RequestState, answers: p.InputResponses})
	switch {
	case out.End == nil:
		return &mcp.GetPromptResult{InputRequests: out.questions, RequestState: out.state}, nil
	case out.Reason != "":
		return nil, protocolError(out.End)
	}
	messages, err := mcptool.Messages(t.Name, out.Payload)
	return &mcp.GetPromptResult{Description: t.Description, Messages: messages}, err
}

func argumentsOf(t driver.OfferedTool, texts map[string]string) json.RawMessage {
	return encode(mcptool.Arguments(t.Tool, texts))
}

func completionName(pool, tool, argument string) string { return pool + "/" + tool + "/" + argument }

// complete suggests values for an argument: those of its completion function, or else those of its enum.
func (s *server) complete(ctx context.Context, r *mcp.CompleteRequest) (*mcp.CompleteResult, error) {
	kind, name := subjectOf(r.Params.Ref)
	t, found := s.find(kind, name)
	if !found {
		return nil, invalidParams("unknown %s %.256q", kind, name)
	}
	function, found := s.find(toolhints.Completion, completionName(t.Pool, t.Name, r.Params.Argument.Name))
	if !found {
		return completionOf(choicesFor(t, r.Params.Argument)), nil
	}
	out := s.call(ctx, invocation{tool: function, arguments: completionArguments(function, r.Params), asksNothing: true})
	if out.Reason != "" {
		return nil, protocolError(out.End)
	}
	var suggested []string
	if err := values.Decode(out.Payload, &suggested); err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidResult, err, "the completion %s must return a list of texts", function.Name)
	}
	return completionOf(suggested), nil
}

func subjectOf(ref *mcp.CompleteReference) (toolhints.Kind, string) {
	if ref.Type == "ref/resource" {
		return toolhints.Resource, ref.URI
	}
	return toolhints.Prompt, ref.Name
}

func choicesFor(t driver.OfferedTool, argument mcp.CompleteParamsArgument) []string {
	typed := strings.ToLower(argument.Value)
	for _, p := range mcptool.Parameters(t.Tool) {
		if p.Name == argument.Name {
			return slices.DeleteFunc(p.Choices, func(choice string) bool { return !strings.HasPrefix(strings.ToLower(choice), typed) })
		}
	}
	return nil
}

// completionArguments gives a completion function the typed text, and the other arguments that it names.
func completionArguments(function driver.OfferedTool, params *mcp.CompleteParams) json.RawMessage {
	texts := map[string]string{}
	for _, p := range mcptool.Parameters(function.Tool) {
		if params.Context != nil && params.Context.Arguments[p.Name] != "" {
			texts[p.Name] = params.Context.Arguments[p.Name]
		}
	}
	texts[params.Argument.Name] = params.Argument.Value
	return argumentsOf(function, texts)
}

func completionOf(all []string) *mcp.CompleteResult {
	shown := all[:min(len(all), maxCompletions)]
	return &mcp.CompleteResult{Completion: mcp.CompletionResultDetails{Values: shown, Total: len(all), HasMore: len(all) > len(shown)}}
}
