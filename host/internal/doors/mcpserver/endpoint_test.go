package mcpserver_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	initialize = `{"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": {"protocolVersion": "` + withSessions + `"}}`
	ping       = `{"jsonrpc": "2.0", "id": 2, "method": "ping"}`
)

// post sends one message without a client, and returns the status of the answer.
func (e endpoint) post(p *access.Principal, session, message string) int {
	ctx, cancel := context.WithCancel(e.t.Context())
	defer cancel() // A server ends each request's context too.
	r := httptest.NewRequestWithContext(access.With(ctx, p), http.MethodPost, endpointURL, strings.NewReader(message))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json, text/event-stream"}, "Mcp-Session-Id": {session}}
	w := httptest.NewRecorder()
	if err := e.Serve(w, r); err != nil {
		return errdefs.HTTPStatus(err)
	}
	return w.Code
}

func TestTokenHasNeitherTheToolsNorTheSessionsOfAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e, wide := newEndpoint(t, h), caller("wide")
		narrow := access.NewPrincipal(access.Token{Name: "narrow", Role: access.Call, Tools: []string{"echo"}})
		first, second := e.connect(wide, withSessions), e.connect(narrow, withSessions)
		first.wantTools("echo", "fail", "wait")
		second.wantTools("echo")
		if got, err := second.CallTool(t.Context(), &mcp.CallToolParams{Name: "fail"}); err == nil {
			t.Errorf("a tool beyond its token: %s", asJSON(t, got))
		}
		if own, other := e.post(wide, first.ID(), ping), e.post(narrow, first.ID(), ping); own != http.StatusOK || other != http.StatusNotFound {
			t.Errorf("a session answers its own token with %d, and another with %d", own, other)
		}
	})
}

func TestSessionsEndWithinASecondOfTheirToken(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e := newEndpoint(t, h)
		expiring := access.NewPrincipal(access.Token{Name: "brief", Role: access.Call, Expires: time.Now().Add(10 * time.Second)})
		session := e.connect(expiring, withSessions).sessionOf(h, "echo")
		e.connect(caller("agent"), withSessions).sessionOf(h, "echo")
		pass(11 * time.Second)
		if got := h.closedSessions(); !slices.Equal(got, []string{session}) {
			t.Errorf("it has closed %q", got)
		}
	})
}

// slowCloser is a host that takes a minute to close a session.
type slowCloser struct{ *fakeHost }

func (h slowCloser) CloseSession(ctx context.Context, id string) error {
	defer time.Sleep(time.Minute)
	return h.fakeHost.CloseSession(ctx, id)
}

func TestSessionThatItsClientEndsDuringAnExpiryIsClosedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e := runEndpoint(t, &mcpserver.Endpoint{Config: mcpserver.Config{Host: slowCloser{h}}})
		expiring := access.NewPrincipal(access.Token{Name: "brief", Role: access.Call, Expires: time.Now().Add(10 * time.Second)})
		var clients []client
		var sessions []string
		for range 2 {
			// Without a stream the client doesn't notice the token's end, and sends DELETE only when it's closed.
			transport := &mcp.StreamableClientTransport{Endpoint: endpointURL, HTTPClient: e.httpClient(expiring), DisableStandaloneSSE: true}
			c := connect(t, transport, withSessions)
			clients, sessions = append(clients, c), append(sessions, c.sessionOf(h, "echo"))
		}
		pass(11 * time.Second) // The expiry is closing one session, and has the other on its list.
		for _, c := range clients {
			_ = c.Close() // One session has ended already.
		}
		pass(3 * time.Minute)
		slices.Sort(sessions)
		if got := h.closedSessions(); !slices.Equal(got, sessions) {
			t.Errorf("the host has closed %q, want %q", got, sessions)
		}
	})
}

func TestSlowClosesKeepNoExpiredSessionInTheTable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e := runEndpoint(t, &mcpserver.Endpoint{Config: mcpserver.Config{Host: slowCloser{h}}})
		agent := caller("agent")
		var clients []client
		for range 3 {
			transport := &mcp.StreamableClientTransport{Endpoint: endpointURL, HTTPClient: e.httpClient(agent), DisableStandaloneSSE: true}
			clients = append(clients, connect(t, transport, withSessions))
			clients[len(clients)-1].sessionOf(h, "echo")
			pass(2 * time.Second)
		}
		pass(30 * time.Minute)
		for i, c := range clients {
			if status := e.post(agent, c.ID(), ping); status != http.StatusNotFound {
				t.Errorf("session %d answers with %d", i, status)
			}
		}
		pass(3 * time.Minute)
		if got := h.closedSessions(); len(got) != len(clients) {
			t.Errorf("the host has closed %q", got)
		}
	})
}

func TestCallsBeyondATokensLimitAreRefusedUntilOneEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		c := newEndpoint(t, h).connect(access.NewPrincipal(access.Token{Name: "agent", Role: access.Call, MaxRequests: 1}), withSessions)
		_, stop := c.startWaiting()
		if got := c.call("echo", "{}"); !got.IsError || !strings.Contains(textOf(got), "rate_limited") {
			t.Errorf("beside another call: %s", asJSON(t, got))
		}
		stop()
		if got := c.call("echo", "{}"); got.IsError {
			t.Errorf("after it: %s", asJSON(t, got))
		}
	})
}

func TestMessageIsBoundedByItsTokensLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e := newEndpoint(t, h)
		p := access.NewPrincipal(access.Token{Name: "agent", Role: access.Call, MaxBody: int64(len(initialize))})
		if at, beyond := e.post(p, "", initialize), e.post(p, "", initialize+" "); at != http.StatusOK || beyond != http.StatusRequestEntityTooLarge {
			t.Errorf("got %d at the limit, and %d beyond it", at, beyond)
		}
	})
}

func TestTokenHasAtMost1024Sessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e, agent := newEndpoint(t, h), caller("agent")
		first := e.connect(agent, withSessions)
		for i := range 1023 {
			if status := e.post(agent, "", initialize); status != http.StatusOK {
				t.Fatalf("session %d: %d", i+2, status)
			}
		}
		if own, other := e.post(agent, "", initialize), e.post(caller("other"), "", initialize); own != http.StatusTooManyRequests || other != http.StatusOK {
			t.Errorf("one more gets %d, and another token %d", own, other)
		}
		first.wantTools("echo", "fail", "wait")
	})
}

func TestNarrowedTokenHasOnlyItsResourcesAndPrompts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		note, review := offered("ml", "note"), offered("ml", "review")
		note.InputSchema = `{"x-snakepit": {"kind": "resource", "uri": "notes://{value}"}}`
		review.InputSchema = `{"x-snakepit": {"kind": "prompt"}}`
		h.offer(note, review)
		e := newEndpoint(t, h)
		for _, allowed := range []string{"note", "review"} {
			c := e.connect(access.NewPrincipal(access.Token{Name: "agent", Role: access.Call, Tools: []string{allowed}}), withSessions)
			c.wantTools()
			_, reading := c.ReadResource(t.Context(), &mcp.ReadResourceParams{URI: "notes://a"})
			_, getting := c.GetPrompt(t.Context(), &mcp.GetPromptParams{Name: "review", Arguments: map[string]string{"value": "a"}})
			_, completing := c.Complete(t.Context(), &mcp.CompleteParams{
				Ref: &mcp.CompleteReference{Type: "ref/prompt", Name: "review"}, Argument: mcp.CompleteParamsArgument{Name: "a"},
			})
			if got := [3]bool{reading == nil, getting == nil, completing == nil}; got != [3]bool{allowed == "note", allowed == "review", allowed == "review"} {
				t.Errorf("with %s: %v, %v, %v", allowed, reading, getting, completing)
			}
		}
	})
}

func TestOnlyOpenSessionsPassToASuccessorAndNoneOutlivesARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h, agent := newHost(), caller("agent")
		first := newEndpoint(t, h)
		open, closed := first.connect(agent, withSessions), first.connect(agent, withSessions)
		_ = closed.Close()
		afterRestart := newEndpoint(t, h).post(agent, open.ID(), ping)
		third := first.successor(h).successor(h)
		if got := [3]int{afterRestart, third.post(agent, open.ID(), ping), third.post(agent, closed.ID(), ping)}; got != [3]int{404, 200, 404} {
			t.Errorf("after a restart, after two upgrades, and when closed: %v", got)
		}
	})
}

func TestResourcesThatNoURITellsApartAreRefusedUnlessTheTokenHasOnlyOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		resource := func(pool, uri string) driver.OfferedTool {
			return driver.OfferedTool{Pool: pool, Tool: driver.Tool{Name: "doc", InputSchema: `{"x-snakepit": {"kind": "resource", "uri": "` + uri + `"}}`}}
		}
		h := newHost()
		h.offer(resource("a", "doc://{name}"), resource("b", "doc://{id}"), resource("c", "doc://{+path}"))
		e, read := newEndpoint(t, h), &mcp.ReadResourceParams{URI: "doc://x"}
		_, refusal := e.connect(caller("all"), stateless).ReadResource(t.Context(), read)
		narrow := access.NewPrincipal(access.Token{Name: "narrow", Role: access.Call, Pools: []string{"b", "c"}})
		_, err := e.connect(narrow, stateless).ReadResource(t.Context(), read)
		if refusal == nil || !strings.Contains(refusal.Error(), "doc of pool a and doc of pool b;") || err != nil || h.lastRequest().Pool != "b" {
			t.Errorf("with both: %v; with one: %v", refusal, err)
		}
	})
}
