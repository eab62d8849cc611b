package mcpserver

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// firstStateless is the revision from which on the protocol has no sessions.
	firstStateless = "2026-07-28"
	sessionTimeout = 30 * time.Minute
	maxSessions    = 1024 // of one principal
)

// Endpoint serves streamable HTTP. Each principal has a server of its own, so it sees neither the tools
// nor the sessions of another.
type Endpoint struct {
	Config

	servers sync.Map // *httpServer by *access.Principal
}

type httpServer struct {
	*server

	stateful, stateless http.Handler
}

// Serve answers a request that has an access.Principal.
func (e *Endpoint) Serve(w http.ResponseWriter, r *http.Request) error {
	s := e.serverOf(r.Context())
	switch {
	case r.Header.Get("Mcp-Protocol-Version") >= firstStateless:
		s.stateless.ServeHTTP(w, r)
	case r.Header.Get("Mcp-Session-Id") == "" && len(slices.Collect(s.mcp.Sessions())) >= maxSessions:
		return errdefs.New(errdefs.RateLimited, "the token has %d MCP sessions; an unused one ends after %s", maxSessions, sessionTimeout)
	default:
		s.stateful.ServeHTTP(w, r)
	}
	return nil
}

func (e *Endpoint) serverOf(ctx context.Context) *httpServer {
	p := access.Of(ctx)
	found, ok := e.servers.Load(p)
	if !ok {
		s := newServer(e.Config, p)
		s.offerTools(ctx)
		found, _ = e.servers.LoadOrStore(p, &httpServer{s, s.handler(false), s.handler(true)})
	}
	s, _ := found.(*httpServer)
	return s
}

func (s *server) handler(stateless bool) http.Handler {
	return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s.mcp }, &mcp.StreamableHTTPOptions{
		Stateless: stateless, PropagateRequestCancellation: stateless, SessionTimeout: sessionTimeout, MaxRequestBodyBytes: s.principal.MaxBody,
		DisableLocalhostProtection: true, // the listener has checked the name, and knows http_hosts
	})
}

// Run follows tools, clients and tokens until ctx ends, and then ends all sessions.
func (e *Endpoint) Run(ctx context.Context) {
	var closing sync.WaitGroup
	defer closing.Wait()
	look := func() {
		for p, found := range e.servers.Range {
			s, _ := found.(*httpServer)
			if ctx.Err() != nil || s.principal.Valid() != nil {
				e.servers.Delete(p)
				closing.Go(func() { s.close(ctx) })
				continue
			}
			s.offerTools(ctx)
			s.closeSessions(ctx)
		}
	}
	every(ctx, look)
	look()
}

// close waits for running calls.
func (s *server) close(ctx context.Context) {
	for client := range s.mcp.Sessions() {
		_ = client.Close() // its client may have been first
	}
	s.closeSessions(ctx)
}
