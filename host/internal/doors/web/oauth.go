package web

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/snakepit-go/snakepit/internal/arrival"
)

const (
	metadataPath = "/.well-known/oauth-protected-resource"
	mcpPath      = "/mcp"
)

// oauthRoutes tell clients where they get a JWT (RFC 9728). A host without an issuer has none.
func (s *Server) oauthRoutes() []Route {
	if s.jwts == nil {
		return nil
	}
	return []Route{
		{Pattern: "GET " + metadataPath, Role: Public, Serve: s.describeResource},
		{Pattern: "GET " + metadataPath + "/{resource...}", Role: Public, Serve: s.describeResource},
	}
}

// describeResource answers for the host and for its MCP endpoint. The RFC puts a sub-path after the
// well-known path. The challenge puts it in front, where a proxy passes it on without a further rule.
func (s *Server) describeResource(w http.ResponseWriter, r *http.Request) error {
	resource, prefix := arrival.AbsoluteBase(r), arrival.Of(r.Context()).Prefix
	switch strings.TrimPrefix(r.URL.Path, metadataPath) {
	case mcpPath, prefix + mcpPath:
		resource += mcpPath
	case "", prefix:
	default:
		return Refusal(http.StatusNotFound, "there is no such resource; behind a proxy with a sub-path, set the knob http_public_url")
	}
	jwt := s.cfg.Edge.JWT
	metadata := map[string]any{"resource": resource, "authorization_servers": []string{jwt.Issuer}, "bearer_methods_supported": []string{"header"}}
	if len(jwt.Scopes) > 0 {
		metadata["scopes_supported"] = jwt.Scopes
	}
	return WriteJSON(w, metadata)
}

// challenger adds the header WWW-Authenticate (RFC 6750) to a refusal of a request's credentials.
type challenger struct {
	http.ResponseWriter

	request *http.Request
	scopes  []string
}

func (c challenger) WriteHeader(status int) {
	_, hasToken := bearerOf(c.request)
	switch {
	case status == http.StatusUnauthorized && hasToken:
		c.challenge(`error="invalid_token", `)
	case status == http.StatusUnauthorized:
		c.challenge("")
	case status == http.StatusForbidden:
		c.challenge(`error="insufficient_scope", `)
	}
	c.ResponseWriter.WriteHeader(status)
}

func (c challenger) Unwrap() http.ResponseWriter { return c.ResponseWriter }

func (c challenger) challenge(parameters string) {
	if len(c.scopes) > 0 {
		parameters += fmt.Sprintf("scope=%q, ", strings.Join(c.scopes, " "))
	}
	address := arrival.AbsoluteBase(c.request) + metadataPath
	if c.request.URL.Path == mcpPath {
		address += mcpPath
	}
	c.Header().Set("WWW-Authenticate", fmt.Sprintf("Bearer %sresource_metadata=%q", parameters, address))
}
