package mcpserver_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// newSession asks for a session in a call of a tool, and returns its name.
func (c client) newSession(tool string) string {
	name, _ := c.call(tool, `{"snakepit_session": "new"}`).Meta["snakepit/session"].(string)
	return name
}

func inSession(name string) string { return `{"snakepit_session": "` + name + `"}` }

func TestHostNamesEachNewSessionAndRefusesOtherNames(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		t, c := w.t, w.connect()
		first := c.call("echo", inSession("new"))
		name := strings.TrimPrefix(string(w.host.lastRequest().Session), "agent/")
		if first.IsError || !strings.Contains(asJSON(t, first.Content), name) || !strings.Contains(asJSON(t, first.StructuredContent), name) {
			t.Fatalf("the session is %q, and the model gets %s", name, asJSON(t, first))
		}
		if other := c.newSession("echo"); other == name || len(other) != len(name) {
			t.Errorf("two sessions are %q and %q", name, other)
		}
		later := c.call("echo", inSession(name))
		if later.IsError || strings.Contains(asJSON(t, later), name) {
			t.Errorf("a later call gets %s", asJSON(t, later))
		}
		for _, madeUp := range []string{"session1", "mcp-", "mcp-" + strings.Repeat("a", 26), name[:4] + "0" + name[5:], name + "@mcp:ml", "agent/" + name} {
			if got := c.call("echo", inSession(madeUp)); !got.IsError || !strings.Contains(textOf(got), `pass "new"`) {
				t.Errorf("%s gives %s", madeUp, asJSON(t, got))
			}
		}
		if ranIn := string(w.host.lastRequest().Session); !strings.HasSuffix(ranIn, name) {
			t.Errorf("the last call has run in %s", ranIn)
		}
	})
}

func TestFailedCallNamesItsNewSessionAndEveryHostKnowsThatName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		first, second := newHost(), newHost()
		first.offer(offered("ml", "reads_session"))
		name := newEndpoint(t, first).connect(caller("agent"), stateless).newSession("reads_session")
		got := newEndpoint(t, second).connect(caller("agent"), stateless).call("echo", inSession(name))
		if got.IsError || name == "" || second.lastRequest().Session != driver.SessionID("agent/"+name) {
			t.Errorf("%q gives %s", name, asJSON(t, got))
		}
	})
}

func TestCallThatMayLackASessionIsToldHowToGetOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const advice = `"snakepit_session": "new"`
		h := newHost()
		h.offer(offered("ml", "fail"), offered("ml", "reads_session"), offered("ml", "pass_on"))
		c := newEndpoint(t, h).connect(caller("agent"), stateless)
		name := c.newSession("reads_session")
		for tool, mayLack := range map[string]bool{"fail": true, "reads_session": true, "pass_on": false} {
			if got := textOf(c.call(tool, "{}")); strings.Contains(got, advice) != mayLack {
				t.Errorf("%s without a session: %s", tool, got)
			}
			if got := textOf(c.call(tool, inSession(name))); strings.Contains(got, advice) {
				t.Errorf("%s in a session: %s", tool, got)
			}
		}
	})
}

func TestOnlyNewOpensANamedSession(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		c := w.connect()
		name := c.newSession("echo")
		if w.host.lastRequest().MustExist {
			w.t.Error("the first call can't open its session")
		}
		c.call("echo", inSession(name))
		if !w.host.lastRequest().MustExist {
			w.t.Error("a later call would open an empty session")
		}
	})
}

func TestResultNamesOnlyASessionThatIsOpen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		tool   driver.OfferedTool
		isOpen bool
	}{{offered("ml", "fail"), true}, {offered("ml", "fail"), false}, {offered("", "echo"), false}} {
		synctest.Test(t, func(t *testing.T) {
			pools := map[string]string{}
			h := pickyHost{fakeHost: newHost(), pools: pools, refuse: func(r driver.Request, _ string) error {
				if c.isOpen {
					pools[string(r.Session)] = r.Pool
				}
				return nil
			}}
			h.offer(c.tool)
			got := asJSON(t, overStdio(t, mcpserver.Config{Host: h}, stateless).call(c.tool.Name, inSession("new")))
			if strings.Contains(got, string(h.lastRequest().Session)) != c.isOpen {
				t.Errorf("%s, whose session is open: %t, gives %s", c.tool.Name, c.isOpen, got)
			}
		})
	}
}
