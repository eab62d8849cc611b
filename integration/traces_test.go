//go:build integration && linux

package integration_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// observed is a host with an HTTP listener, and a client on its socket.
type observed struct {
	*server
	*client.Client `json:"-"`

	URL, Socket string
}

func observe(t *testing.T, s *server) observed {
	t.Helper()
	o := decode[observed](t, s.ready)
	c, err := client.Dial(t.Context(), o.Socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	o.server, o.Client = s, c
	return o
}

func knobs(pairs ...string) (args []string) {
	for _, pair := range append(pairs, "http_listen=0") {
		args = append(args, "--set", pair)
	}
	return args
}

func (p *place) observed(t *testing.T, pairs ...string) observed {
	t.Helper()
	return observe(t, p.serve(t, p.adapter(t, "observed.py"), append(knobs(pairs...), "-o", "json", "--data-dir", filepath.Join(p.dir, "data"))...))
}

func (o observed) mustCall(ctx context.Context, t *testing.T, tool string, args map[string]any, opts ...snakepit.CallOption) {
	t.Helper()
	if err := o.Call(ctx, tool, args, nil, opts...); err != nil {
		t.Fatal(err)
	}
}

// offerLookup offers the host tool of outer, which calls Python again.
func (o observed) offerLookup(t *testing.T) {
	t.Helper()
	err := snakepit.Handle(t.Context(), o.Client, "lookup", func(ctx context.Context, _ struct{}) (n int, err error) {
		err = o.Call(ctx, "inner", nil, &n)
		return n, err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func spanNamed(name string) func(exportedSpan) bool {
	return func(s exportedSpan) bool { return s.GetName() == name }
}

func TestOneTraceCrossesNodesPythonAndAHostTool(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p, c := newPlace(t), newCollector(t)
	node := func(name, adapter string, join []*member, more ...string) *member {
		more = append(knobs(append(more, "node="+name, "timing=slow", "trace_ratio=0", "otlp_interval=500ms")...), "--workers", "2")
		return p.memberOn(t, name, seat{"127.0.0.1:0", name, p.adapter(t, adapter), more}, join...)
	}
	first := node("n1", "node.py", nil, "otlp_endpoint="+c.httpURL)
	second := node("n2", "observed.py", []*member{first}, "otlp_endpoint="+c.grpcURL, "otlp_protocol=grpc", "env.MODEL_KEY=opensesame")
	sp := observe(t, first.server)
	sp.offerLookup(t)
	eventually(t, "each node knows the other's tools", func() bool { return sp.Call(t.Context(), "outer", nil, nil) == nil })

	caller := trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled}
	sp.mustCall(trace.ContextWithSpanContext(t.Context(), trace.NewSpanContext(caller)), t, "outer", nil)
	s := c.await(t, "the innermost span", spanNamed("innermost"))
	path := s.node + ":" + s.GetName()
	for !bytes.Equal(s.GetParentSpanId(), caller.SpanID[:]) {
		s = c.await(t, "the parent of "+path, func(x exportedSpan) bool { return bytes.Equal(x.GetSpanId(), s.GetParentSpanId()) })
		path = s.node + ":" + s.GetName() + " " + path
	}
	if want := "n1:outer n2:outer n2:run n2:own n2:api n2:lookup n1:inner n2:inner n2:run n2:innermost"; path != want {
		t.Errorf("the trace is %s", path)
	}
	if own := c.find(spanNamed("own")); attribute(own.GetAttributes(), "rows").GetIntValue() != 3 {
		t.Error(own)
	}
	if stray := c.find(func(x exportedSpan) bool { return !bytes.Equal(x.GetTraceId(), caller.TraceID[:]) }); stray.Span != nil {
		t.Errorf("a span of another trace: %v", stray)
	}

	sp.mustCall(t.Context(), t, "spend", map[string]any{"n": 17})
	eventually(t, "both push metrics", func() bool {
		return c.sum("n2 snakepit_adapter_tokens_total 1") == 17 && c.sum("n1 snakepit_calls_forwarded_total {call}") >= 5
	})
	second.stop(t, syscall.SIGTERM)
	if log := second.stderr.String(); !strings.Contains(log, `"trace_id":"`+caller.TraceID.String()) || !strings.Contains(log, `"tool":"outer"`) || strings.Contains(log, "opensesame") {
		t.Errorf("the log:\n%s", log)
	}
}

func TestAHostBeginsTracesUnlessItsCallerHasDecided(t *testing.T) {
	t.Parallel()
	c := newCollector(t)
	sp := newPlace(t).observed(t, "otlp_endpoint="+c.httpURL, "trace_ratio=1")
	sp.offerLookup(t)
	unsampled := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}})
	sp.mustCall(trace.ContextWithSpanContext(t.Context(), unsampled), t, "outer", nil)
	_ = sp.Call(t.Context(), "spend", map[string]any{"n": -1}, nil)
	root := c.await(t, "the failed call", spanNamed("spend"))
	if len(root.GetParentSpanId()) > 0 || attribute(root.GetAttributes(), "error.type").GetStringValue() != "python_exception" {
		t.Error(root)
	}
	if stray := c.find(func(x exportedSpan) bool { return !bytes.Equal(x.GetTraceId(), root.GetTraceId()) }); stray.Span != nil {
		t.Errorf("a span of the unsampled call: %v", stray)
	}
}

func TestACollectorThatHangsHoldsUpNeitherCallsNorTheEnd(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	hanging := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-t.Context().Done() }))
	t.Cleanup(hanging.Close)
	sp := newPlace(t).observed(t, "otlp_endpoint="+hanging.URL, "trace_ratio=1")
	for range 500 {
		sp.mustCall(t.Context(), t, "spend", map[string]any{"n": 1})
	}
	if code := sp.stop(t, syscall.SIGTERM); code != 0 || strings.Count(sp.stderr.String(), "traces don't reach the collector") != 1 {
		t.Errorf("exit %d\n%s", code, sp.stderr)
	}
}
