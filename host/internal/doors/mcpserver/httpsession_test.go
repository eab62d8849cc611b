package mcpserver_test

import (
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/internal/access"
)

const callEcho = `{"jsonrpc": "2.0", "id": 3, "method": "tools/call", "params": {"name": "echo"}}`

func subject(lifetime time.Duration, tools ...string) *access.Principal {
	return access.NewPrincipal(access.Token{Name: "jwt:0a:ann", Role: access.Call, Tools: tools, Expires: time.Now().Add(lifetime)})
}

func TestSessionGoesOnWithTheNextJWTAndItsRights(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e := newEndpoint(t, h)
		c := connect(t, &mcp.StreamableClientTransport{Endpoint: endpointURL, HTTPClient: e.httpClient(subject(time.Minute, "fail")), DisableStandaloneSSE: true}, withSessions)
		first := c.sessionOf(h, "fail")
		pass(5 * time.Minute)
		e.post(subject(time.Minute, "echo"), c.ID(), callEcho)
		if r := h.lastRequest(); r.Tool != "echo" || string(r.Session) != first || len(h.closedSessions()) > 0 {
			t.Errorf("after %q: %+v, and %q are closed", first, r, h.closedSessions())
		}
	})
}

func TestEndedSessionIsNotFound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e, other, agent := newEndpoint(t, h), newEndpoint(t, h), caller("agent")
		left, silent := e.connect(agent, withSessions), e.connect(agent, withSessions)
		_ = left.Close()
		got := []int{e.post(agent, left.ID(), ping), e.post(agent, "made up", ping)}
		pass(31 * time.Minute)
		got = append(got, e.post(agent, silent.ID(), ping), other.post(agent, silent.ID(), ping))
		if !slices.Equal(got, []int{404, 404, 404, 404}) {
			t.Errorf("got %d", got)
		}
	})
}

func liveBytes() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // The first one leaves the buffers of sync.Pool.
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}

//nolint:paralleltest // it measures the heap
func TestIdleSessionHoldsLessThanTwoKiBWhateverItsClientSent(t *testing.T) {
	const count = 400
	e, agent := newEndpoint(t, newHost()), caller("agent")
	large := strings.Replace(initialize, `"params": {`, `"params": {"clientInfo": {"name": "`+strings.Repeat("a", 8<<10)+`"}, `, 1)
	e.post(agent, "", large)
	before := liveBytes()
	for range count {
		if status := e.post(agent, "", large); status != http.StatusOK {
			t.Fatal(status)
		}
	}
	each := (max(liveBytes(), before) - before) / count
	t.Logf("%d bytes each", each)
	if each > 2<<10 {
		t.Fail()
	}
}

func TestRefusedInitializeLeavesNoSession(t *testing.T) {
	t.Parallel()
	e, agent := newEndpoint(t, newHost()), caller("agent")
	e.post(agent, "", `{"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": {"protocolVersion": 5}}`)
	r := httptest.NewRequestWithContext(access.With(t.Context(), agent), http.MethodPost, endpointURL, strings.NewReader(initialize))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Accept": {"application/json"}}
	w := httptest.NewRecorder()
	if err := e.Serve(w, r); err != nil || w.Code != http.StatusBadRequest {
		t.Fatalf("got %d, %v", w.Code, err)
	}
	if left := string(e.Sessions()); !strings.Contains(left, `"sessions":{}`) {
		t.Errorf("it has %s", left)
	}
}

func TestInheritedSessionEndsIfItsClientStaysAwayOrItsTokenEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		before, after := newHost(), newHost()
		first := newEndpoint(t, before)
		brief := access.NewPrincipal(access.Token{Name: "brief", Role: access.Call, Expires: time.Now().Add(time.Minute)})
		away, back := first.connect(caller("away"), withSessions), first.connect(brief, withSessions)
		ofAway, ofBack := away.sessionOf(before, "echo"), back.sessionOf(before, "echo")
		second := first.successor(after)
		second.post(brief, back.ID(), ping)
		pass(2 * time.Minute)
		early := after.closedSessions()
		pass(29 * time.Minute)
		if late := after.closedSessions(); !slices.Equal(early, []string{ofBack}) || !slices.Equal(late, []string{ofAway, ofBack}) {
			t.Errorf("closed with the token: %q; after half an hour: %q", early, late)
		}
	})
}

func TestNodeServesARecentSessionWhileNoOtherNodeIsListed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h, agent := newHost(), caller("agent")
		h.isNode = true
		began, other := newEndpoint(t, h).connect(agent, withSessions), newEndpoint(t, h)
		first := began.sessionOf(h, "echo")
		if status := other.post(agent, began.ID(), callEcho); status != http.StatusOK || string(h.lastRequest().Session) != first {
			t.Errorf("got %d, in the session %s after %s", status, h.lastRequest().Session, first)
		}
	})
}
