package mcpserver

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/yosida95/uritemplate/v3"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/mcpcontent"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

const (
	maxURI = 8 << 10
	// codeResourceNotFound is the error of the revisions before firstStateless.
	codeResourceNotFound = -32002
)

// addResource offers a resource or a template. It leaves out a malformed address, at which the SDK would
// panic. The Python SDK refuses such an address where it's written.
func (s *server) addResource(t driver.OfferedTool) {
	hints := toolhints.Of(t.Tool)
	template, err := uritemplate.New(hints.URI)
	if err != nil {
		return
	}
	read := func(ctx context.Context, r *mcp.ReadResourceRequest) (*mcp.ReadResourceResult, error) {
		return s.readResource(ctx, t, template, r.Params)
	}
	if len(template.Varnames()) > 0 {
		s.mcp.AddResourceTemplate(&mcp.ResourceTemplate{URITemplate: hints.URI, Name: t.Name, Title: hints.Title, Description: t.Description, MIMEType: hints.MediaType}, read)
	} else if _, err := url.Parse(hints.URI); err == nil {
		s.mcp.AddResource(&mcp.Resource{URI: hints.URI, Name: t.Name, Title: hints.Title, Description: t.Description, MIMEType: hints.MediaType}, read)
	}
}

func (s *server) readResource(ctx context.Context, t driver.OfferedTool, template *uritemplate.Template, p *mcp.ReadResourceParams) (*mcp.ReadResourceResult, error) {
	texts, err := variablesOf(template, p.URI)
	if err != nil {
		return nil, err
	}
	out := s.call(ctx, invocation{tool: t, arguments: argumentsOf(t, texts), state: p.RequestState, answers: p.InputResponses})
	switch {
	case out.End == nil:
		return &mcp.ReadResourceResult{InputRequests: out.questions, RequestState: out.state}, nil
	case out.Reason == "":
		contents, err := mcpcontent.Resource(p.URI, toolhints.Of(t.Tool).MediaType, out.Payload)
		return &mcp.ReadResourceResult{Contents: contents}, err
	case isNotFound(out.Reason) && !clientOf(ctx).stateless:
		return nil, &jsonrpc.Error{Code: codeResourceNotFound, Message: out.Failure, Data: encode(object{"uri": p.URI})}
	}
	return nil, protocolError(out.End)
}

// variablesOf returns the values that a URI gives to a template's variables. A query may have any order.
func variablesOf(template *uritemplate.Template, uri string) (map[string]string, error) {
	texts := map[string]string{}
	if len(template.Varnames()) == 0 {
		return texts, nil
	}
	var rawQuery string
	if strings.Contains(template.Raw(), "{?") {
		uri, rawQuery, _ = strings.Cut(uri, "?")
	}
	query, err := url.ParseQuery(rawQuery)
	matched := template.Match(uri)
	if err != nil || matched == nil {
		return nil, invalidParams("the URI doesn't fit the template %s", template.Raw())
	}
	for name, value := range matched {
		texts[name] = strings.Join(value.V, ",")
		if leavesFolder(texts[name]) {
			return nil, invalidParams("the part {%s} of the URI is an absolute path, or has the segment ..", name)
		}
	}
	for name := range query {
		if _, inPath := matched[name]; inPath || !slices.Contains(template.Varnames(), name) {
			return nil, invalidParams("the template %s has no query parameter %.64q", template.Raw(), name)
		}
		texts[name] = query.Get(name)
	}
	return texts, nil
}

// leavesFolder reports whether a text, joined to a folder's path, could name a file outside of that folder.
// An author takes {name} for one segment, but %2F puts a slash into it.
func leavesFolder(text string) bool {
	return strings.HasPrefix(text, "/") || slices.Contains(strings.Split(text, "/"), "..")
}
