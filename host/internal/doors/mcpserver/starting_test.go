package mcpserver_test

import (
	"bufio"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestListsAndCallsWaitForAPoolThatStarts(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		w.host.restart()
		c := w.connect()
		if _, err := c.ListTools(w.t.Context(), nil); err == nil || !strings.Contains(err.Error(), "pool_starting") {
			w.t.Errorf("a pool that starts for too long gives %v", err)
		}
		time.AfterFunc(3*time.Second, func() { w.host.offer(offered("ml", "echo")) })
		c.wantTools("echo")

		w.host.restart()
		pass(2 * time.Second)
		time.AfterFunc(3*time.Second, func() { w.host.offer(offered("ml", "echo")) })
		if got := asJSON(w.t, c.call("echo", `{"value": 1}`).StructuredContent); got != `{"result":1}` {
			w.t.Errorf("got %s", got)
		}
	})
}

func TestPoolThatStartsForLongKeepsNoOtherPoolFromItsClients(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		w.host.restart()
		w.host.offer(offered("other", "echo"))
		c, began := w.connect(), time.Now()
		c.call("echo", `{}`)
		if _, err := c.GetPrompt(w.t.Context(), &mcp.GetPromptParams{Name: "unknown"}); err == nil || time.Since(began) != 30*time.Second {
			w.t.Errorf("only the unknown prompt may wait; after %s: %v", time.Since(began), err)
		}
		c.wantTools("echo")
	})
}

const probe = `{"jsonrpc":"2.0","id":"probe","method":"server/discover","params":{"_meta":{` +
	`"io.modelcontextprotocol/protocolVersion":"` + stateless + `","io.modelcontextprotocol/clientCapabilities":{}}}}`

func TestClientThatHasOnlyProbedGetsNoNotification(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		transport := serveStdio(t, mcpserver.Config{Host: h})
		answers := bufio.NewScanner(transport.Reader)
		for range 2 {
			if _, err := fmt.Fprintln(transport.Writer, probe); err != nil {
				t.Fatal(err)
			}
			if !answers.Scan() || !strings.Contains(answers.Text(), "supportedVersions") {
				t.Errorf("the client reads %s", answers.Text())
			}
			h.offer(offered("ml", "echo"))
			pass(2 * time.Second)
		}
		_ = transport.Reader.Close() // a pipe's Close has no error
	})
}

func TestClientThatGaveUpOnDiscoverGetsAnOlderRevision(t *testing.T) {
	t.Parallel()
	for name, pause := range map[string]time.Duration{"the probe still waits": 0, "its answer is on the way": time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				h := newHost()
				h.offer(offered("ml", "echo"))
				transport := serveStdio(t, mcpserver.Config{Host: h})
				if _, err := fmt.Fprintln(transport.Writer, probe); err != nil {
					t.Fatal(err)
				}
				pass(pause)
				c := connect(t, transport, withSessions)
				c.wantTools("echo")
				// Only a client of an older revision is told without a subscription.
				h.offer(offered("ml", "other"))
				<-c.changes
			})
		})
	}
}

func TestToolWithItsOwnSessionParameterGetsItsValue(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		w.host.offer(driver.OfferedTool{Pool: "ml", Tool: driver.Tool{Name: "echo", InputSchema: `{"type":"object","properties":{"snakepit_session":{"type":"string"}}}`}})
		name := w.connect().newSession("echo")
		if r := w.host.lastRequest(); name == "" || !strings.HasSuffix(string(r.Session), name) || !strings.Contains(string(r.Payload), name) {
			w.t.Errorf("the host got %+v", r)
		}
	})
}
