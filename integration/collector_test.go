//go:build integration && linux

package integration_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	metricsv1 "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	tracesv1 "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	commonv1 "go.opentelemetry.io/proto/otlp/common/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/integration/program"
)

// collector receives OTLP over HTTP and gRPC. With SNAKEPIT_TEST_COLLECTOR, the path of an
// OpenTelemetry Collector, the hosts send to that one, and it passes on what it has understood.
type collector struct {
	tracesv1.UnimplementedTraceServiceServer

	httpURL, grpcURL string

	mu    sync.Mutex
	spans []exportedSpan
	sums  map[string]float64 // by "node metric unit"
}

type exportedSpan struct {
	*tracev1.Span

	node string
}

type metricsReceiver struct {
	metricsv1.UnimplementedMetricsServiceServer

	c *collector
}

func newCollector(t *testing.T) *collector {
	t.Helper()
	c, g := &collector{sums: map[string]float64{}}, grpc.NewServer()
	tracesv1.RegisterTraceServiceServer(g, c)
	metricsv1.RegisterMetricsServiceServer(g, metricsReceiver{c: c})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = g.Serve(l) }()
	t.Cleanup(g.Stop)
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	c.httpURL, c.grpcURL = s.URL, "http://"+l.Addr().String()
	if collector := os.Getenv("SNAKEPIT_TEST_COLLECTOR"); collector != "" {
		byHTTP, byGRPC := program.FreeAddress(t), program.FreeAddress(t)
		const pipeline = "{receivers: [otlp], exporters: [otlp_grpc]}"
		background(t, collector, "--config", fmt.Sprintf(`yaml:{receivers: {otlp: {protocols: {http: {endpoint: %q}, grpc: {endpoint: %q}}}},
 exporters: {otlp_grpc: {endpoint: %q, tls: {insecure: true}, compression: none}},
 service: {telemetry: {metrics: {level: none}}, pipelines: {traces: %s, metrics: %s}}}`, byHTTP, byGRPC, l.Addr(), pipeline, pipeline))
		c.httpURL, c.grpcURL = "http://"+byHTTP, "http://"+byGRPC
		eventually(t, "the collector listens", func() bool { status, _ := fetch(c.httpURL); return status != 0 })
	}
	return c
}

// background runs a program for the length of a test.
func background(t *testing.T, program string, args ...string) {
	t.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() {
			t.Log(log.String())
		}
	})
}

// fetch returns the status 0 when there is no answer.
func fetch(url string, authorization ...string) (status int, body string) {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	request.Header["Authorization"] = authorization
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(text)
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	traces, metrics := &tracesv1.ExportTraceServiceRequest{}, &metricsv1.ExportMetricsServiceRequest{}
	switch {
	case r.URL.Path == "/v1/traces" && proto.Unmarshal(body, traces) == nil:
		_, _ = c.Export(r.Context(), traces)
	case r.URL.Path == "/v1/metrics" && proto.Unmarshal(body, metrics) == nil:
		_, _ = metricsReceiver{c: c}.Export(r.Context(), metrics)
	default:
		w.WriteHeader(http.StatusBadRequest)
	}
}

func attribute(all []*commonv1.KeyValue, key string) *commonv1.AnyValue {
	for _, a := range all {
		if a.GetKey() == key {
			return a.GetValue()
		}
	}
	return nil
}

func (c *collector) Export(_ context.Context, r *tracesv1.ExportTraceServiceRequest) (*tracesv1.ExportTraceServiceResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, from := range r.GetResourceSpans() {
		for _, s := range from.GetScopeSpans()[0].GetSpans() {
			c.spans = append(c.spans, exportedSpan{s, attribute(from.GetResource().GetAttributes(), "snakepit.node").GetStringValue()})
		}
	}
	return &tracesv1.ExportTraceServiceResponse{}, nil
}

func (m metricsReceiver) Export(_ context.Context, r *metricsv1.ExportMetricsServiceRequest) (*metricsv1.ExportMetricsServiceResponse, error) {
	m.c.mu.Lock()
	defer m.c.mu.Unlock()
	for _, from := range r.GetResourceMetrics() {
		node := attribute(from.GetResource().GetAttributes(), "snakepit.node").GetStringValue()
		for _, metric := range from.GetScopeMetrics()[0].GetMetrics() {
			key, sum := node+" "+metric.GetName()+" "+metric.GetUnit(), 0.0
			for _, p := range metric.GetSum().GetDataPoints() {
				sum += p.GetAsDouble()
			}
			m.c.sums[key] = sum
		}
	}
	return &metricsv1.ExportMetricsServiceResponse{}, nil
}

func (c *collector) sum(key string) float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sums[key]
}

// find returns the first span that fits; its Span is nil if none does.
func (c *collector) find(fits func(exportedSpan) bool) exportedSpan {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		if fits(s) {
			return s
		}
	}
	return exportedSpan{}
}

func (c *collector) await(t *testing.T, what string, fits func(exportedSpan) bool) exportedSpan {
	t.Helper()
	eventually(t, "the collector has "+what, func() bool { return c.find(fits).Span != nil })
	return c.find(fits)
}
