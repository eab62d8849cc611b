package mcpserver_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
)

func TestCallsAtOnceEachGetTheirResultAsStructureAndText(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		t := w.t
		c := w.connect()
		var calls sync.WaitGroup
		for value, text := range map[string]string{`1`: `1`, `"plain"`: `plain`, `null`: `null`, `[1.5,true]`: `[1.5,true]`, `{"a":2}`: `{"a":2}`} {
			calls.Go(func() {
				got := c.call("echo", `{"value": `+value+`}`)
				if got.IsError || asJSON(t, got.StructuredContent) != `{"result":`+value+`}` || textOf(got) != text {
					t.Errorf("%s came back as %s", value, asJSON(t, got))
				}
			})
		}
		calls.Wait()
	})
}

func textOf(r *mcp.CallToolResult) (all string) {
	for _, content := range r.Content {
		if text, ok := content.(*mcp.TextContent); ok {
			all += text.Text
		}
	}
	return all
}

func TestBytesAreAnImageAudioOrAResource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		c := overStdio(t, mcpserver.Config{Host: h}, stateless)
		for content, kind := range map[string]string{"\x89PNG\r\n\x1a\n": "image", "ID3 tune": "audio", "%PDF-1.7": "resource"} {
			encoded := asJSON(t, []byte(content))
			got := c.call("echo", `{"value": {"$bytes": `+encoded+`}}`)
			text := asJSON(t, got.Content)
			if len(got.Content) != 1 || !strings.Contains(text, `"type":"`+kind+`"`) || !strings.Contains(text, encoded) || got.StructuredContent != nil {
				t.Errorf("%q came back as %s", content, asJSON(t, got))
			}
		}
	})
}

func TestErrorIsAResultWithReasonAndHintForTheModel(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		t := w.t
		c := w.connect()
		for _, call := range [][3]string{
			{"fail", "{}", "invalid_arguments: n is too large"},
			{"fail", "{}", "try a smaller one"},
			{"echo", `{"snakepit_session": 1}`, "snakepit_session must be text"},
			{"echo", `{"value": {"$bytes": "!"}}`, "invalid_arguments"},
		} {
			if got := c.call(call[0], call[1]); !got.IsError || !strings.Contains(textOf(got), call[2]) {
				t.Errorf("got %s, want %q", asJSON(t, got), call[2])
			}
		}
	})
}

// startWaiting calls the tool wait, and returns once that runs. stop cancels the call.
func (c client) startWaiting() (progress *mcp.ProgressNotificationParams, stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	params := &mcp.CallToolParams{Name: "wait"}
	params.SetProgressToken("mine")
	var calling sync.WaitGroup
	calling.Go(func() { _, _ = c.CallTool(ctx, params) }) // it ends by its cancel
	return <-c.progress, func() {
		cancel()
		calling.Wait()
		pass(time.Millisecond)
	}
}

func TestProgressReachesTheClientAndItsCancelStopsTheTool(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		t, h := w.t, w.host
		p, stop := w.connect().startWaiting()
		if got := fmt.Sprintf("%v %v/%v %s", p.ProgressToken, p.Progress, p.Total, p.Message); got != "mine 1/2 waiting" || len(h.stopped) > 0 {
			t.Errorf("got %s", got)
		}
		stop()
		if len(h.stopped) != 1 {
			t.Error("the tool goes on")
		}
	})
}

func TestNamedSessionAndTraceReachTheHostApartFromTheArguments(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		t, h := w.t, w.host
		name := w.connect().newSession("echo")
		params := &mcp.CallToolParams{Name: "echo", Meta: mcp.Meta{"traceparent": "the parent"}, Arguments: map[string]any{"snakepit_session": name, "value": 1<<53 + 1}}
		if _, err := w.connect().CallTool(t.Context(), params); err != nil {
			t.Fatal(err)
		}
		r := h.lastRequest()
		arguments, err := jsontool.Result(r.Payload)
		if err != nil || string(arguments) != `{"value":9007199254740993}` {
			t.Errorf("the arguments are %s, %v", arguments, err)
		}
		if strings.TrimPrefix(string(r.Session), "agent/") != name || r.Concurrent || r.Metadata["traceparent"] != "the parent" {
			t.Errorf("got %+v", r)
		}
	})
}

func TestIdempotencyKeyNamesTheCall(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		c := w.connect()
		for _, key := range []any{"order", 17} {
			got, err := c.CallTool(w.t.Context(), &mcp.CallToolParams{Name: "echo", Meta: mcp.Meta{"snakepit/idempotency-key": key}})
			r := w.host.lastRequest()
			if err != nil || got.IsError != (key == 17) || !r.Named || strings.TrimPrefix(r.CallID, "agent/") != "order" {
				w.t.Errorf("with %v: %+v, %v, for %+v", key, got, err, r)
			}
		}
	})
}

func TestOnlyACancelOnStandardInputStopsACallWithAKey(t *testing.T) {
	t.Parallel()
	const opening = `{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18"}}
{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":"wait","_meta":{"snakepit/idempotency-key":"a"}}}
`
	for last, stops := range map[string]int{"": 0, `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":2}}` + "\n": 1} {
		synctest.Test(t, func(t *testing.T) {
			h := newHost()
			requests, client := io.Pipe()
			var serving sync.WaitGroup
			serving.Go(func() { _ = mcpserver.ServeStdio(t.Context(), mcpserver.Config{Host: h}, requests, io.Discard) })
			for _, text := range []string{opening, last} {
				_, _ = fmt.Fprint(client, text)
				pass(time.Second)
			}
			client.Close()
			serving.Wait()
			if len(h.stopped) != stops || !h.lastRequest().Named {
				t.Errorf("after %q, %d tools have stopped", last, len(h.stopped))
			}
		})
	}
}

func TestCancelledRequestGetsAResponseOnlyInOlderRevisions(t *testing.T) {
	t.Parallel()
	const (
		greeting = `{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18"}}`
		meta     = `{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}`
		call     = `{"jsonrpc":"2.0","id":%s,"method":"tools/call","params":{"name":%q,"arguments":{"value":1},"_meta":%s}}`
		cancel   = `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":%s}}`
	)
	for _, c := range []struct {
		opening, meta, id string
		responses         int
		isBatch           bool
	}{
		{"", meta, `2`, 1, false},
		{"", meta, `"two"`, 1, false},
		{"", meta, `9007199254740993`, 1, false},
		{greeting, `{}`, `2`, 2, false},
		{"", meta, `2`, 2, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHost()
			requests, client := io.Pipe()
			var output strings.Builder
			var serving sync.WaitGroup
			serving.Go(func() { _ = mcpserver.ServeStdio(t.Context(), mcpserver.Config{Host: h}, requests, &output) })
			waiting, cancelling := fmt.Sprintf(call, c.id, "wait", c.meta), fmt.Sprintf(cancel, c.id)
			if c.isBatch {
				waiting = "[" + waiting + "]"
			}
			for _, line := range []string{c.opening, waiting, cancelling, cancelling, fmt.Sprintf(call, c.id, "echo", c.meta)} {
				_, _ = fmt.Fprintln(client, line)
				pass(time.Second)
			}
			client.Close()
			serving.Wait()
			if got := output.String(); strings.Count(got, `"id":`+c.id) != c.responses || !strings.Contains(got, `{"result":1}`) || len(h.stopped) != 1 {
				t.Errorf("with %s and the id %s, %d tools have stopped: %s", c.meta, c.id, len(h.stopped), got)
			}
		})
	}
}

func TestCancelStopsAToolWhileAnotherResponseIsUnread(t *testing.T) {
	t.Parallel()
	const meta = `"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}`
	const messages = `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"echo","arguments":{"value":1},"_meta":{` + meta + `}}}
{"jsonrpc":"2.0","id":2,"method":"tools/call","params":{"name":"wait","_meta":{"progressToken":"p",` + meta + `}}}
{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":2}}`
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		requests, client := io.Pipe()
		unread, responses := io.Pipe()
		var serving sync.WaitGroup
		serving.Go(func() { _ = mcpserver.ServeStdio(t.Context(), mcpserver.Config{Host: h}, requests, responses) })
		for line := range strings.SplitSeq(messages, "\n") {
			_, _ = fmt.Fprintln(client, line)
			pass(time.Second)
		}
		if len(h.stopped) != 1 {
			t.Error("the tool runs on")
		}
		unread.Close()
		client.Close()
		serving.Wait()
	})
}

func TestParallelCallsWaitForOneSlotBeyondTheQueuesTimeout(t *testing.T) {
	t.Parallel()
	inEachWay(t, func(w way) {
		w.host.offer(offered("ml", "slow"))
		c := w.connect()
		var calls sync.WaitGroup
		for range 4 {
			calls.Go(func() {
				if got := c.call("slow", "{}"); got.IsError {
					w.t.Error(textOf(got))
				}
			})
		}
		calls.Wait()
	})
}

func TestParallelCallsOnStandardInputHaveTheTimeToWaitInTheirWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		h.offer(offered("ml", "batched"))
		c := overStdio(t, mcpserver.Config{Host: h, OwnsHost: true}, withSessions)
		var calls sync.WaitGroup
		for range 6 {
			calls.Go(func() {
				if got := c.call("batched", "{}"); got.IsError {
					t.Error(textOf(got))
				}
			})
			synctest.Wait()
		}
		calls.Wait()
	})
}

func TestCallOverHTTPDoesNotOutwaitOtherCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		h.offer(offered("ml", "slow"))
		h.slot <- struct{}{}
		began := time.Now()
		got := newEndpoint(t, h).connect(caller("agent"), stateless).call("slow", "{}")
		if !strings.Contains(textOf(got), "queue_timeout") || time.Since(began) > 6*time.Second {
			t.Errorf("after %s: %s", time.Since(began), textOf(got))
		}
	})
}
