package mcpserver_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcpserver"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// typeRecorder notes the media type of the last answer to a call, and may replace the header Accept.
type typeRecorder struct {
	next   http.RoundTripper
	accept string
	last   string
}

func (r *typeRecorder) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodPost {
		return r.next.RoundTrip(req)
	}
	req.Header.Set("Accept", r.accept)
	body, _ := req.GetBody()
	text, _ := io.ReadAll(body)
	answer, err := r.next.RoundTrip(req)
	if err == nil && strings.Contains(string(text), "tools/call") {
		r.last = answer.Header.Get("Content-Type")
	}
	return answer, err
}

func TestOnlyALargeAnswerThatComesFirstIsPlainJSON(t *testing.T) {
	t.Parallel()
	const both, events, plain = "application/json, text/event-stream", "text/event-stream", "application/json"
	for _, revision := range []string{withSessions, stateless} {
		for _, c := range []struct {
			tool, accept, want string
			size               int
		}{
			{"echo", both, plain, 600_000},
			{"echo", "*/*", plain, 600_000},
			{"echo", both, events, 500_000},
			{"echo", "application/json;q=0, */*", events, 600_000},
			{"wait", both, events, 600_000}, // It reports progress first.
		} {
			synctest.Test(t, func(t *testing.T) {
				recorder := &typeRecorder{next: newEndpoint(t, newHost()).httpClient(caller("agent")).Transport, accept: c.accept}
				transport := &mcp.StreamableClientTransport{Endpoint: endpointURL, HTTPClient: &http.Client{Transport: recorder}, MaxRetries: -1}
				value := strings.Repeat("x", c.size)
				params := &mcp.CallToolParams{Name: c.tool, Arguments: map[string]any{"value": value}}
				params.SetProgressToken("mine")
				got, err := connect(t, transport, revision).CallTool(t.Context(), params)
				if err != nil || textOf(got) != value || recorder.last != c.want {
					t.Errorf("%s, %+v: %s, %v", revision, c, recorder.last, err)
				}
			})
		}
	}
}

func TestUnstructuredResultsHaveNoSchemaAndEachFileOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHost()
		h.offer(driver.OfferedTool{Pool: "ml", Tool: driver.Tool{Name: "echo", OutputSchema: `{"type":"array"}`}})
		c := overStdio(t, mcpserver.Config{Host: h, Knobs: &config.Settings{MCPResults: "unstructured"}}, stateless)
		picture := asJSON(t, []byte("\x89PNG\r\n\x1a\n"+strings.Repeat("x", 100)))
		got := c.call("echo", `{"value": ["a caption", {"$bytes": `+picture+`}]}`)
		if c.tools()[0].OutputSchema != nil || textOf(got) != "a caption" || strings.Count(asJSON(t, got), picture) != 1 {
			t.Errorf("%s gives %s", asJSON(t, c.tools()), asJSON(t, got))
		}
	})
}

func TestOnlyAClientWithoutASessionIsToldToNameOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := newEndpoint(t, newHost())
		isTold := func(c client) bool { return strings.Contains(asJSON(t, c.tools()[0]), "Without this") }
		if !isTold(e.connect(caller("agent"), stateless)) || isTold(e.connect(caller("agent"), withSessions)) || isTold(overStdio(t, e.Config, stateless)) {
			t.Error("a client gets another one's description")
		}
	})
}

// pickyHost refuses some requests before its fakeHost gets them.
type pickyHost struct {
	*fakeHost

	refuse func(r driver.Request, arguments string) error
	pools  map[string]string // by session
}

func (h pickyHost) Run(ctx context.Context, r driver.Request, each func(driver.Message) error) error {
	arguments, _ := jsontool.Result(r.Payload)
	if err := h.refuse(r, string(arguments)); err != nil {
		return err
	}
	return h.fakeHost.Run(ctx, r, each)
}

func (h pickyHost) PoolsOfSession(_ context.Context, id string) driver.Session {
	return driver.Session{Pool: h.pools[id]}
}

func TestTextWithJSONIsParsedOnlyAfterARefusal(t *testing.T) {
	t.Parallel()
	for want, refusal := range map[string]error{
		`{"result":"[1]"}`: nil,
		`{"result":[1]}`:   errdefs.New(errdefs.InvalidArguments, "Expected `array`, got `str`"),
		`null`:             &errdefs.Error{Reason: errdefs.InvalidArguments, Ran: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := pickyHost{fakeHost: newHost(), refuse: func(_ driver.Request, arguments string) error {
				if strings.Contains(arguments, `"[1]"`) {
					return refusal
				}
				return nil
			}}
			h.offer(driver.OfferedTool{Pool: "ml", Tool: driver.Tool{Name: "echo", InputSchema: `{"properties":{"value":{"type":"array"}}}`}})
			got := overStdio(t, mcpserver.Config{Host: h}, stateless).call("echo", `{"value": "[1]"}`)
			if asJSON(t, got.StructuredContent) != want {
				t.Errorf("after %v: %s", refusal, asJSON(t, got))
			}
		})
	}
}

func TestNameMeansItsOwnSessionUnlessAnotherPoolHasItOrItsCompanionLives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		pools, overtaken := map[string]string{}, ""
		h := pickyHost{fakeHost: newHost(), pools: pools, refuse: func(r driver.Request, _ string) error {
			if string(r.Session) == overtaken {
				return errdefs.New(errdefs.InvalidArguments, `session %q belongs to pool shop, not ml`, overtaken)
			}
			return nil
		}}
		h.offer(offered("ml", "echo"), offered("shop", "buy"))
		c := overStdio(t, mcpserver.Config{Host: h}, stateless)
		unknown, here, there, expired := c.newSession("echo"), c.newSession("echo"), c.newSession("echo"), c.newSession("echo")
		overtaken = c.newSession("echo")
		pools[here], pools[here+"@mcp:ml"], pools[there], pools[expired+"@mcp:ml"] = "ml", "ml", "shop", "ml"
		for name, suffix := range map[string]string{unknown: "", here: "", there: "@mcp:ml", expired: "@mcp:ml", overtaken: "@mcp:ml"} {
			got := c.call("echo", inSession(name))
			if session := string(h.lastRequest().Session); got.IsError || session != name+suffix {
				t.Errorf("%s runs in %s: %s", name, session, textOf(got))
			}
		}
	})
}

func TestMissingCapabilityIsAProtocolErrorOnlyInAStatelessRevision(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := pickyHost{fakeHost: newHost(), refuse: func(driver.Request, string) error {
			return errdefs.New(errdefs.Unimplemented, "the tool can't use sampling: the MCP client doesn't support that")
		}}
		if got := overStdio(t, mcpserver.Config{Host: h}, withSessions).call("echo", "{}"); !got.IsError {
			t.Errorf("an older client gets %s", asJSON(t, got))
		}
		_, err := overStdio(t, mcpserver.Config{Host: h}, stateless).CallTool(t.Context(), &mcp.CallToolParams{Name: "echo"})
		if e, ok := errors.AsType[*jsonrpc.Error](err); !ok || e.Code != -32021 || string(e.Data) != `{"requiredCapabilities":{"sampling":{}}}` {
			t.Errorf("a newer client gets %v", err)
		}
	})
}
