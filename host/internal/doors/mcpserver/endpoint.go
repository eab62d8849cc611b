package mcpserver

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

const (
	// firstStateless is the revision from which on the protocol has no sessions.
	firstStateless = "2026-07-28"
	// serverTimeout is how long a server is kept without a request.
	serverTimeout = time.Minute
)

// Endpoint serves streamable HTTP. A principal sees neither the tools nor the sessions of another one.
type Endpoint struct {
	Config

	offering  sync.Once // offers the relay
	starting  sync.Once // sets the fields up to mu
	node      *node
	started   time.Time
	stopped   chan struct{}
	relayName string    // Inherit replaces it
	handing   sync.Once // closes node.handedOver

	mu      sync.Mutex             // guards servers, and their fields requests and used
	servers map[string]*httpServer // by the pools and tools that they are narrowed to, and the kind of revision
}

type httpServer struct {
	*server

	filling  sync.Once
	requests int
	used     time.Time
}

// Serve answers a request that has an access.Principal.
func (e *Endpoint) Serve(w http.ResponseWriter, r *http.Request) error {
	if r.Method != http.MethodGet && r.Method != http.MethodPost && r.Method != http.MethodDelete {
		w.Header().Set("Allow", "GET, POST, DELETE")
		http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
		return nil
	}
	ctx := r.Context()
	e.start(ctx)
	isStateless := r.Header.Get("Mcp-Protocol-Version") >= firstStateless
	s := e.acquire(access.Of(ctx), isStateless)
	defer e.release(s)
	s.filling.Do(func() { s.offer(ctx) })
	if r.Method == http.MethodGet || r.Header.Get("Mcp-Method") == "subscriptions/listen" {
		bounded, stop := e.whileAllowed(ctx)
		defer stop()
		r = r.WithContext(bounded)
	}
	if !isStateless {
		return e.serveInSession(w, r, s.server)
	}
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	s.serveBody(withLargeParts(withLargeAsJSON(w, r), r, body))
	return nil
}

// Run follows tools, clients and tokens until ctx ends, and then waits for the running calls. Sessions and
// tasks go on, because another node or the next process may serve their clients.
func (e *Endpoint) Run(ctx context.Context) {
	e.start(ctx)
	var expiring sync.WaitGroup
	defer expiring.Wait()
	expiring.Go(func() { e.node.keepExpiring(ctx) })
	every(ctx, func() {
		for _, s := range e.serversInUse() {
			s.offer(ctx)
		}
		e.node.jobs.Sweep(e.node.Knobs.ResultTTL)
	})
	close(e.stopped)
	e.node.jobs.StopTasks()
	e.node.jobs.Close()
}

// Erase forgets the ended calls and tasks of some of the host's sessions.
func (e *Endpoint) Erase(sessions []string) {
	e.prepare()
	e.node.jobs.Erase(sessions)
}

func (e *Endpoint) start(ctx context.Context) {
	e.prepare()
	e.offering.Do(func() { e.node.offerRelay(context.WithoutCancel(ctx), e.relayName) })
}

func (e *Endpoint) prepare() {
	e.starting.Do(func() {
		e.node = newNode(e.Config)
		e.started = time.Now()
		e.relayName = toolhints.EndpointRelay + rand.Text()
		e.stopped = make(chan struct{})
		e.servers = map[string]*httpServer{}
	})
}

// acquire returns the server for a principal's rights, and makes it at the first request.
func (e *Endpoint) acquire(p *access.Principal, isStateless bool) *httpServer {
	key := fmt.Sprintf("%q %q %t", p.Pools, p.Tools, isStateless)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.servers[key] == nil {
		rights := access.NewPrincipal(access.Token{Role: access.Call, Pools: p.Pools, Tools: p.Tools})
		e.servers[key] = &httpServer{server: newServer(e.node, rights)}
		e.servers[key].lacksSessions = isStateless
	}
	e.servers[key].requests++
	return e.servers[key]
}

func (e *Endpoint) release(s *httpServer) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s.requests--
	s.used = time.Now()
}

// serversInUse drops the servers that no client uses, and returns the others.
func (e *Endpoint) serversInUse() []*httpServer {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.servers, func(_ string, s *httpServer) bool { return s.requests == 0 && time.Since(s.used) > serverTimeout })
	return slices.Collect(maps.Values(e.servers))
}

// whileAllowed returns the context for a stream of notifications, which ends with its token or the endpoint.
func (e *Endpoint) whileAllowed(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		for access.Of(ctx).Valid() == nil {
			select {
			case <-time.After(followInterval):
			case <-e.stopped:
				return
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

// serveBody passes a request to the SDK's handler. That keeps no sessions, so the request's context reaches the call,
// with its principal and its caller's address.
func (s *server) serveBody(w http.ResponseWriter, r *http.Request, body []byte) {
	again := *r
	again.Body = io.NopCloser(bytes.NewReader(body))
	mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s.mcp }, &mcp.StreamableHTTPOptions{
		Stateless: true, PropagateRequestCancellation: true,
		MaxRequestBodyBytes:        -1,   // readBody has checked the token's limit.
		DisableLocalhostProtection: true, // The listener has checked the host's name, and knows http_hosts.
	}).ServeHTTP(w, &again)
}
