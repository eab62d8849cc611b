package httpapi_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const treeSchema = `{"type": "object", "title": "grow", "properties": {"tree": {"$ref": "#/$defs/Tree[int]"}},
	"$defs": {"Tree[int]": {"title": "Tree", "properties": {"children": {"items": {"$ref": "#/$defs/Tree[int]"}}}}}}`

// fakeHost is an engine whose workers are Go functions.
type fakeHost struct {
	httpapi.API

	runs    atomic.Int64           // of the tool next
	started chan driver.Invocation // gets each call of the tools record and hold
	release chan struct{}          // lets the tool hold return
	stopped chan error             // gets the cause of each cancelled call of hold
}

func newHost(t *testing.T, pools ...string) *fakeHost {
	t.Helper()
	h := &fakeHost{started: make(chan driver.Invocation, 16), release: make(chan struct{}), stopped: make(chan error, 16)}
	cfg := host.Config{Launcher: &drivertest.Launcher{Tools: h.tools(), Slots: 16}}
	for _, name := range pools {
		cfg.Pools = append(cfg.Pools, pool.Config{Name: name, Size: 1, Command: driver.Command{Path: "fake"}})
	}
	engine, err := host.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	runUntilTheEnd(t, engine.Run)
	if err := engine.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.API = httpapi.API{Engine: engine, RPC: rpc.NewServer(engine, rpc.Config{}), Version: "1.2.3", CrashDir: t.TempDir()}
	return h
}

func runUntilTheEnd(t *testing.T, run func(context.Context) error) {
	t.Helper()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := run(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func (h *fakeHost) tools() []drivertest.Tool {
	return append(drivertest.ContractTools(),
		drivertest.Tool{Tool: driver.Tool{Name: "next"}, Run: func(context.Context, *drivertest.Call) ([]byte, error) {
			return values.Encode(h.runs.Add(1))
		}},
		drivertest.Tool{Tool: driver.Tool{Name: "record"}, Run: func(_ context.Context, c *drivertest.Call) ([]byte, error) {
			h.started <- c.Invocation
			return values.Encode(c.Worker.Spec.Pool)
		}},
		drivertest.Tool{Tool: driver.Tool{Name: "hold"}, Run: h.hold},
		drivertest.Tool{Tool: driver.Tool{Name: "write"}, Run: writeJSON},
		drivertest.Tool{Tool: driver.Tool{Name: "raise", Stream: true}, Run: raise},
		drivertest.Tool{Tool: driver.Tool{Name: "grow", Description: "Grows.\n\nA tree.", InputSchema: treeSchema}},
		drivertest.Tool{Tool: driver.Tool{Name: "draw", OutputSchema: `{"type": "string", "contentEncoding": "base64"}`}},
	)
}

func (h *fakeHost) hold(ctx context.Context, c *drivertest.Call) ([]byte, error) {
	h.started <- c.Invocation
	select {
	case <-h.release:
		return values.Encode("released")
	case <-ctx.Done():
		h.stopped <- context.Cause(ctx)
		return nil, context.Cause(ctx)
	}
}

// raise gives progress and a chunk, and then fails as Python does.
func raise(ctx context.Context, c *drivertest.Call) ([]byte, error) {
	chunk, _ := values.Encode("a\n\nevent: done")
	_ = c.Report(ctx, driver.Progress{Done: 1, Total: 2, Message: "half"})
	_ = c.Emit(ctx, chunk)
	e := errdefs.New(errdefs.PythonException, "enough")
	e.Exception = &errdefs.Exception{Type: "ValueError", Message: "enough", Traceback: "the secret code"}
	return nil, e
}

// door is a host behind its listener, with the real checks of tokens and sizes.
type door struct {
	*fakeHost

	t       *testing.T
	url     string
	client  *http.Client
	secrets map[string]string // by the token's name
}

// shop is the token that most tests call with.
func shop() access.Token { return access.Token{Name: "shop", Role: access.Call} }

func openDoor(t *testing.T, h *fakeHost, tokens ...access.Token) *door {
	t.Helper()
	d := &door{fakeHost: h, t: t, client: &http.Client{Transport: &http.Transport{}}, secrets: map[string]string{}}
	dir := t.TempDir()
	for _, token := range tokens {
		secret, err := access.Create(dir, token)
		if err != nil {
			t.Fatal(err)
		}
		d.secrets[token.Name] = secret
	}
	server, err := web.Listen(t.Context(), web.Config{Address: "127.0.0.1:0", Tokens: dir, MaxConnections: 100}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	d.url = server.URL()
	runUntilTheEnd(t, func(ctx context.Context) error { return server.Serve(ctx, h.Routes()) })
	t.Cleanup(d.client.CloseIdleConnections)
	return d
}

// answer is a whole response.
type answer struct {
	status int
	header http.Header
	body   string
}

// send makes a request with a token. route is "METHOD /path"; headers are names and values in turn.
func (d *door) send(token, route, body string, headers ...string) answer {
	d.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(d.t.Context(), method, d.url+path, strings.NewReader(body))
	if err != nil {
		d.t.Error(err)
		return answer{}
	}
	r.Header.Set("Authorization", "Bearer "+d.secrets[token])
	r.Header.Set("Content-Type", "application/json")
	setHeaders(r, headers)
	response, err := d.client.Do(r)
	if err != nil {
		d.t.Error(err)
		return answer{}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		d.t.Error(err)
	}
	return answer{response.StatusCode, response.Header, string(text)}
}

func setHeaders(r *http.Request, headers []string) {
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
}

// call calls a tool with the token shop.
func (d *door) call(tool, body string, headers ...string) answer {
	d.t.Helper()
	return d.send("shop", "POST /v1/tools/"+tool, body, headers...)
}

func (a answer) want(t *testing.T, body string) {
	t.Helper()
	if a.status != http.StatusOK || a.body != body {
		t.Errorf("got %d %q, want %q", a.status, a.body, body)
	}
}

func (a answer) wantProblem(t *testing.T, status int, reason errdefs.Reason) web.Problem {
	t.Helper()
	p := decode[web.Problem](t, a.body)
	if a.status != status || p.Status != status || p.Reason != reason || a.header.Get("Content-Type") != "application/problem+json" {
		t.Errorf("got %d %s, want %d %s", a.status, a.body, status, reason)
	}
	return p
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Errorf("%q: %v", text, err)
	}
	return v
}
