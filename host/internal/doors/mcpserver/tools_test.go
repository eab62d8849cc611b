package mcpserver_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestOnlyAllowedToolsThatOneRequestCanCallAreOffered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		total := offered("ml", "total")
		total.InputStream = "numbers"
		h.offer(offered("ml", "echo"), offered("ml", "text.split"), offered("ml", "secret"), offered("ml", driver.Result), total)
		overStdio(t, mcpserver.Config{Host: h, Tools: []string{"echo", "t*", "snakepit.*"}}, stateless).wantTools("echo", "text_split")
	})
}

func TestToolsWhoseNamesWouldBeTheSameGetTheirPoolsInFront(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		want := map[string]driver.OfferedTool{
			"a__echo": offered("a", "echo"), "b__echo": offered("b", "echo"), "host__echo": offered("", "echo"),
			"a__x.y": offered("a", "x.y"), "a__x_y": offered("a", "x_y"), "p_q": offered("b", "p.q"),
		}
		var all []driver.OfferedTool
		for _, tool := range want {
			all = append(all, tool)
		}
		h.offer(all...)
		c := overStdio(t, mcpserver.Config{Host: h}, stateless)
		for name, tool := range want {
			c.call(name, "{}")
			if r := h.lastRequest(); r.Pool != tool.Pool || r.Tool != tool.Name {
				t.Errorf("%s calls %s of %q", name, r.Tool, r.Pool)
			}
		}
	})
}

func TestToolIsDescribedByItsDocstringSchemasAndIdempotence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		h.offer(driver.OfferedTool{Pool: "ml", Tool: driver.Tool{
			Name: "add", Description: "Adds.", Idempotent: true,
			InputSchema: `{"properties": {"a": {"type": "integer"}}}`, OutputSchema: `{"$ref": "#/$defs/Sum", "$defs": {"Sum": {"type": "integer"}}}`,
		}})
		tool := overStdio(t, mcpserver.Config{Host: h}, stateless).tools()[0]
		input := asJSON(t, tool.InputSchema)
		if tool.Description != "Adds." || !tool.Annotations.IdempotentHint || !strings.Contains(input, `"a":{"type":"integer"},"snakepit_session":`) {
			t.Errorf("got %s", asJSON(t, tool))
		}
		const want = `{"$defs":{"Sum":{"type":"integer"}},"properties":{"result":{"$ref":"#/$defs/Sum"}},"type":"object"}`
		if got := asJSON(t, tool.OutputSchema); got != want {
			t.Errorf("the result is %s", got)
		}
	})
}

func TestClientsHearOfChangedToolsWithinASecondAndOfNothingElse(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		t, h := w.t, w.host
		c := w.connect()
		pass(100 * time.Millisecond)
		before := len(c.changes)
		pass(5 * time.Second)
		if len(c.changes) != before {
			t.Error("it has heard of a change without one")
		}
		h.offer(offered("ml", "echo"), offered("ml", "new"))
		pass(time.Second)
		if len(c.changes) == before {
			t.Error("it has heard nothing")
		}
		c.wantTools("echo", "new")
	})
}

func TestToolsStayListedWhileTheHostIsAway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		c := overStdio(t, mcpserver.Config{Host: h}, withSessions)
		h.leave()
		pass(5 * time.Second)
		c.wantTools("echo", "fail", "wait")
	})
}
