package mcpserver_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
)

// sessionOf calls a tool, and returns the host's session of that call.
func (c client) sessionOf(h *fakeHost, tool string) string {
	c.t.Helper()
	c.call(tool, "{}")
	return string(h.lastRequest().Session)
}

func TestClientOnStandardInputHasASessionForEachPoolUntilItLeaves(t *testing.T) {
	t.Parallel()
	for _, revision := range []string{withSessions, stateless} {
		synctest.Test(t, func(t *testing.T) {
			h := newHost()
			h.offer(offered("a", "one"), offered("a", "two"), offered("b", "three"), offered("", "of_the_host"))
			c := overStdio(t, mcpserver.Config{Host: h}, revision)
			a, b := c.sessionOf(h, "one"), c.sessionOf(h, "three")
			if a == "" || b == "" || a == b || !h.lastRequest().Concurrent || c.sessionOf(h, "two") != a || c.sessionOf(h, "of_the_host") != "" {
				t.Errorf("the sessions are %q and %q; the last request is %+v", a, b, h.lastRequest())
			}
			_ = c.Close()
			pass(time.Millisecond)
			if got := h.closedSessions(); !slices.Equal(got, []string{min(a, b), max(a, b)}) {
				t.Errorf("it has closed %q", got)
			}
		})
	}
}

func TestClientWhoseOwnSessionIsRefusedAsExpiredGetsANewOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		h.offer(offered("a", "one"), offered("a", "expire"), offered("a", "pass_on"))
		c := overStdio(t, mcpserver.Config{Host: h}, withSessions)
		own := c.sessionOf(h, "one")
		c.call("expire", inSession("new"))
		c.call("pass_on", "{}")
		if got := c.sessionOf(h, "one"); got != own {
			t.Errorf("another session's expiry has changed its own from %q to %q", own, got)
		}
		if !c.call("expire", "{}").IsError {
			t.Error("the client isn't told that its session has expired")
		}
		if got := c.sessionOf(h, "one"); got == own || got == "" {
			t.Errorf("after the expiry of %q its session is %q", own, got)
		}
	})
}

func TestSessionOverHTTPEndsWithItsClientOrAfterThirtySilentMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		e, agent := newEndpoint(t, h), caller("agent")
		leaving, silent := e.connect(agent, withSessions), e.connect(agent, withSessions)
		first, second := leaving.sessionOf(h, "echo"), silent.sessionOf(h, "echo")
		if first == second || !strings.HasPrefix(first, "agent/") {
			t.Errorf("the sessions are %q and %q", first, second)
		}
		_ = leaving.Close()
		pass(time.Second)
		if got := h.closedSessions(); !slices.Equal(got, []string{first}) {
			t.Errorf("after one has left it has closed %q", got)
		}
		pass(29 * time.Minute)
		if len(h.closedSessions()) != 1 {
			t.Error("the silent one has ended early")
		}
		pass(time.Minute + time.Second)
		if !slices.Contains(h.closedSessions(), second) {
			t.Error("the silent one goes on")
		}
	})
}

func TestStatelessRevisionOverHTTPOpensNoSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		if got := newEndpoint(t, h).connect(caller("agent"), stateless).sessionOf(h, "echo"); got != "" {
			t.Errorf("got %q", got)
		}
	})
}
