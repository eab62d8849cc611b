package mcpserver_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// The newest revision with sessions, and the first without.
const (
	withSessions = "2025-11-25"
	stateless    = "2026-07-28"
)

// fakeHost notes what it's asked. Its tools give their argument "value", except fail, expire, pass_on and wait.
type fakeHost struct {
	stopped chan struct{} // gets a value for each cancelled call of wait
	slot    chan struct{} // is full for the 7 s of a call of slow

	mu       sync.Mutex // guards the fields below
	tools    []driver.OfferedTool
	away     bool
	isNode   bool
	starting []string
	requests []driver.Request
	closed   []string
}

func offered(pool, name string) driver.OfferedTool {
	return driver.OfferedTool{Pool: pool, Tool: driver.Tool{Name: name}}
}

func newHost() *fakeHost {
	return &fakeHost{slot: make(chan struct{}, 1), stopped: make(chan struct{}, 16), tools: []driver.OfferedTool{offered("ml", "echo"), offered("ml", "fail"), offered("ml", "wait")}}
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (h *fakeHost) offer(tools ...driver.OfferedTool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tools = tools
}

// restart makes the pool ml start anew, so that it has no tools until offer.
func (h *fakeHost) restart() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tools, h.starting = nil, []string{"ml"}
}

func (h *fakeHost) StartingPools(context.Context) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.starting)
}

func (*fakeHost) Offer(context.Context, snakepit.HostTool) error        { return errors.ErrUnsupported }
func (*fakeHost) PoolsOfSession(context.Context, string) driver.Session { return driver.Session{} }
func (*fakeHost) Relays() []string                                      { return nil }

func (h *fakeHost) IsNode() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isNode
}

func (h *fakeHost) leave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.away = true
}

func (h *fakeHost) lastRequest() driver.Request {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.requests[len(h.requests)-1]
}

func (h *fakeHost) closedSessions() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(slices.Values(h.closed))
}

func (h *fakeHost) Tools(ctx context.Context) ([]driver.OfferedTool, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.away {
		return nil, errdefs.New(errdefs.HostUnreachable, "it's away")
	}
	return slices.DeleteFunc(slices.Clone(h.tools), func(t driver.OfferedTool) bool { return !access.Of(ctx).Sees(t) }), nil
}

func (h *fakeHost) Run(ctx context.Context, r driver.Request, each func(driver.Message) error) error {
	if err := access.Of(ctx).Admit(&r, nil); err != nil {
		return err
	}
	h.mu.Lock()
	h.requests = append(h.requests, r)
	h.mu.Unlock()
	switch r.Tool {
	case "fail":
		e := errdefs.New(errdefs.InvalidArguments, "n is too large")
		e.Hint = "try a smaller one"
		return e
	case "reads_session":
		return &errdefs.Error{Reason: errdefs.PythonException, Message: "AttributeError: internal error", Exception: &errdefs.Exception{Type: "AttributeError"}, Ran: true}
	case "expire":
		return driver.SessionExpired(r.Session)
	case "pass_on":
		return driver.SessionExpired("another")
	case "slow":
		select {
		case h.slot <- struct{}{}:
			time.Sleep(7 * time.Second)
			<-h.slot
		case <-time.After(5 * time.Second):
			return errdefs.New(errdefs.QueueTimeout, "no worker was free")
		}
	case "batched": // It waits in its worker, with the default deadline unless it has its own.
		deadline, hasDeadline := ctx.Deadline()
		if !hasDeadline {
			deadline = time.Now().Add(30 * time.Second)
		}
		h.slot <- struct{}{}
		time.Sleep(12 * time.Second)
		<-h.slot
		if time.Now().After(deadline) {
			return errdefs.New(errdefs.Deadline, "the deadline has passed")
		}
	case "wait":
		_ = each(driver.Message{Progress: &driver.Progress{Done: 1, Total: 2, Message: "waiting"}})
		select {
		case <-ctx.Done():
			h.stopped <- struct{}{}
			return ctx.Err()
		case <-time.After(time.Hour):
		}
	}
	var arguments map[string]any
	if err := values.Decode(r.Payload, &arguments); err != nil {
		return err
	}
	result, err := values.Encode(arguments["value"])
	if err != nil {
		return err
	}
	return each(driver.Message{Payload: result, Last: true})
}

func (h *fakeHost) CloseSession(ctx context.Context, id string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = append(h.closed, access.Of(ctx).Own(id))
	return nil
}

// client is the official SDK's, with what it has been told.
type client struct {
	*mcp.ClientSession

	t        *testing.T
	changes  chan struct{}
	progress chan *mcp.ProgressNotificationParams
}

func connect(t *testing.T, transport mcp.Transport, revision string) client {
	t.Helper()
	c := client{t: t, changes: make(chan struct{}, 100), progress: make(chan *mcp.ProgressNotificationParams, 100)}
	options := &mcp.ClientOptions{
		ToolListChangedHandler:      func(context.Context, *mcp.ToolListChangedRequest) { c.changes <- struct{}{} },
		ProgressNotificationHandler: func(_ context.Context, r *mcp.ProgressNotificationClientRequest) { c.progress <- r.Params },
	}
	session, err := mcp.NewClient(&mcp.Implementation{Name: "test"}, options).Connect(t.Context(), transport, &mcp.ClientSessionOptions{ProtocolVersion: revision})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Close() })
	if got := session.InitializeResult().ProtocolVersion; got != revision {
		t.Fatalf("the server speaks %s instead of %s", got, revision)
	}
	c.ClientSession = session
	return c
}

func (c client) call(tool, arguments string) *mcp.CallToolResult {
	c.t.Helper()
	result, err := c.CallTool(c.t.Context(), &mcp.CallToolParams{Name: tool, Arguments: json.RawMessage(arguments)})
	if err != nil {
		c.t.Errorf("call %s: %v", tool, err)
		return &mcp.CallToolResult{}
	}
	return result
}

func (c client) tools() []*mcp.Tool {
	c.t.Helper()
	list, err := c.ListTools(c.t.Context(), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	return list.Tools
}

func (c client) wantTools(want ...string) {
	c.t.Helper()
	var got []string
	for _, tool := range c.tools() {
		got = append(got, tool.Name)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("it lists %q, want %q", got, want)
	}
}

// overStdio connects a client to a server of its own.
func overStdio(t *testing.T, cfg mcpserver.Config, revision string) client {
	t.Helper()
	return connect(t, serveStdio(t, cfg), revision)
}

// serveStdio starts a server, and returns the client's ends of its input and output.
func serveStdio(t *testing.T, cfg mcpserver.Config) *mcp.IOTransport {
	t.Helper()
	requests, clientOut := io.Pipe()
	clientIn, answers := io.Pipe()
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() {
		defer answers.Close()
		defer requests.Close()
		_ = mcpserver.ServeStdio(t.Context(), cfg, requests, answers) // the test's end cancels it
	})
	return &mcp.IOTransport{Reader: clientIn, Writer: clientOut}
}

// endpoint is an Endpoint whose clients reach it through memory.
type endpoint struct {
	*mcpserver.Endpoint

	t *testing.T
}

func newEndpoint(t *testing.T, h *fakeHost) endpoint {
	t.Helper()
	return runEndpoint(t, &mcpserver.Endpoint{Config: mcpserver.Config{Host: h, Cluster: h}})
}

// successor returns the endpoint of the next process after an upgrade.
func (e endpoint) successor(h *fakeHost) endpoint {
	next := &mcpserver.Endpoint{Config: mcpserver.Config{Host: h, Cluster: h}}
	next.Inherit(e.Sessions())
	return runEndpoint(e.t, next)
}

func runEndpoint(t *testing.T, inner *mcpserver.Endpoint) endpoint {
	t.Helper()
	e := endpoint{inner, t}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { e.Run(t.Context()) })
	return e
}

// httpClient makes requests that the endpoint takes for those of a principal.
func (e endpoint) httpClient(p *access.Principal) *http.Client {
	listener := newPipeListener()
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := e.Serve(w, r.WithContext(access.With(r.Context(), p))); err != nil {
			http.Error(w, err.Error(), errdefs.HTTPStatus(err))
		}
	})}
	var serving sync.WaitGroup
	e.t.Cleanup(serving.Wait)
	e.t.Cleanup(func() { _ = server.Close() })
	serving.Go(func() { _ = server.Serve(listener) })
	return &http.Client{Transport: &http.Transport{DialContext: listener.dial}}
}

const endpointURL = "http://localhost/mcp"

func (e endpoint) connect(p *access.Principal, revision string) client {
	e.t.Helper()
	return connect(e.t, &mcp.StreamableClientTransport{Endpoint: endpointURL, HTTPClient: e.httpClient(p), MaxRetries: -1}, revision)
}

func caller(name string) *access.Principal {
	return access.NewPrincipal(access.Token{Name: name, Role: access.Call})
}

// way is one run of inEachWay, in its own bubble.
type way struct {
	t       *testing.T
	host    *fakeHost
	connect func() client
}

// inEachWay runs a test with both transports and both kinds of revision.
func inEachWay(t *testing.T, test func(way)) {
	t.Helper()
	for _, revision := range []string{withSessions, stateless} {
		t.Run("stdio "+revision, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				h := newHost()
				test(way{t, h, func() client { return overStdio(t, mcpserver.Config{Host: h}, revision) }})
			})
		})
		t.Run("HTTP "+revision, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				h := newHost()
				test(way{t, h, func() client { return newEndpoint(t, h).connect(caller("agent"), revision) }})
			})
		})
	}
}

// asJSON has sorted keys for maps.
func asJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Error(err)
	}
	return string(text)
}
