package mcpserver

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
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
	template, err := mcptool.NewTemplate(hints.URI)
	if err != nil {
		return
	}
	s.templates[hints.URI] = template
	if template.HasVariables() {
		s.mcp.AddResourceTemplate(&mcp.ResourceTemplate{URITemplate: hints.URI, Name: t.Name, Title: hints.Title, Description: t.Description, MIMEType: hints.MediaType}, s.readResource)
	} else if _, err := url.Parse(hints.URI); err == nil {
		s.mcp.AddResource(&mcp.Resource{URI: hints.URI, Name: t.Name, Title: hints.Title, Description: t.Description, MIMEType: hints.MediaType}, s.readResource)
	}
}

// pathVariable is a variable of a template's path. Its name makes no difference to the URIs that fit.
var pathVariable = regexp.MustCompile(`\{(\+?)\w+\}`)

// rivalsAmong finds the offered resources that no URI tells apart.
func (s *server) rivalsAmong(all []driver.OfferedTool) map[string]string {
	uris, names := map[string][]string{}, map[string][]string{}
	for _, t := range all {
		if hints := toolhints.Of(t.Tool); hints.Kind == toolhints.Resource && access.Matches(s.Tools, t.Name) {
			shape := pathVariable.ReplaceAllString(hints.URI, "{$1}")
			uris[shape] = append(uris[shape], hints.URI)
			names[shape] = append(names[shape], fmt.Sprintf("%s of pool %s", t.Name, cmp.Or(t.Pool, "host")))
		}
	}
	rivals := map[string]string{}
	for shape, same := range uris {
		for _, uri := range same {
			if len(same) > 1 {
				rivals[uri] = strings.Join(names[shape], " and ")
			}
		}
	}
	return rivals
}

func (s *server) rivalsOf(uri string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rivals[uri]
}

// reading is the resource that a request asks for.
type reading struct {
	uri      string
	tool     driver.OfferedTool
	template *mcptool.Template
}

type readingKey struct{}

// withResource chooses a request's resource, since the SDK takes the first template that fits strictly.
// The SDK gets a URI that it's sure to pass on to readResource.
func (s *server) withResource(next mcp.MethodHandler) mcp.MethodHandler {
	return func(ctx context.Context, method string, r mcp.Request) (mcp.Result, error) {
		p, isRead := r.GetParams().(*mcp.ReadResourceParams)
		if !isRead {
			return next(ctx, method, r)
		}
		template := s.templateFor(p.URI)
		if template == nil {
			return next(ctx, method, r)
		}
		if t, found := s.find(toolhints.Resource, template.String()); found {
			ctx = context.WithValue(ctx, readingKey{}, reading{p.URI, t, template})
			p.URI = template.Example()
		}
		return next(ctx, method, r)
	}
}

// templateFor returns the template that serves a URI, or nil.
func (s *server) templateFor(uri string) *mcptool.Template {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.templates))
	s.mu.Unlock()
	return mcptool.MostSpecific(all, uri)
}

func (s *server) readResource(ctx context.Context, r *mcp.ReadResourceRequest) (*mcp.ReadResourceResult, error) {
	asked, found := ctx.Value(readingKey{}).(reading)
	if !found {
		return nil, mcp.ResourceNotFoundError(r.Params.URI)
	}
	if rivals := s.rivalsOf(asked.template.String()); rivals != "" {
		return nil, invalidParams("the URI fits several resources alike: %s; give each a URI of its own, or narrow the token or the knob mcp_tools to one", rivals)
	}
	arguments, err := asked.arguments()
	if err != nil {
		return nil, invalidParams("%v", err)
	}
	out := s.call(ctx, invocation{tool: asked.tool, arguments: encode(arguments), state: r.Params.RequestState, answers: r.Params.InputResponses})
	switch {
	case out.End == nil:
		return &mcp.ReadResourceResult{InputRequests: out.questions, RequestState: out.state}, nil
	case out.Reason == "":
		contents, err := mcptool.Resource(asked.uri, toolhints.Of(asked.tool.Tool).MediaType, out.Payload)
		return &mcp.ReadResourceResult{Contents: contents}, err
	case isNotFound(out.Reason) && !clientOf(ctx).stateless:
		return nil, &jsonrpc.Error{Code: codeResourceNotFound, Message: out.Failure, Data: encode(object{"uri": asked.uri})}
	}
	return nil, protocolError(out.End)
}

func (r reading) arguments() (object, error) {
	path, query, err := r.template.Values(r.uri)
	if err != nil {
		return nil, err
	}
	for name, text := range path {
		if leavesFolder(text) {
			return nil, fmt.Errorf("the part {%s} of the URI has the segment .. or is an absolute path", name)
		}
	}
	arguments, err := mcptool.QueryArguments(r.tool.Tool, query)
	if err != nil {
		return nil, err
	}
	maps.Copy(arguments, mcptool.Arguments(r.tool.Tool, path))
	return arguments, nil
}

// leavesFolder reports whether a text, joined to a folder's path, could name a file outside of that folder.
// An author takes {name} for one segment, but %2F puts a slash into it.
func leavesFolder(text string) bool {
	return strings.HasPrefix(text, "/") || slices.Contains(strings.Split(text, "/"), "..")
}
