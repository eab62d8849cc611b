//go:build unix

package assembly_test

import (
	"context"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestEventsReachFromAHostsStartToItsEnd(t *testing.T) {
	t.Parallel()
	cfg := config(t, "stop_timeout=20s")
	cfg.Workers = 1
	sp := start(t, cfg)
	registry := prometheus.NewRegistry()
	registry.MustRegister(sp.Metrics())
	if err := sp.Close(); err != nil {
		t.Fatal(err)
	}
	var story []string
	for e, err := range sp.Events(t.Context()) {
		story = append(story, string(e.Kind))
		if err != nil {
			story[len(story)-1] = string(errdefs.ReasonOf(err))
		}
	}
	if got := strings.Join(story, " "); got != "worker_started worker_ready worker_ended draining" {
		t.Error(got)
	}
	if all, err := registry.Gather(); err != nil || len(all) == 0 || sp.Health(t.Context(), "live") == nil {
		t.Errorf("after its end: %d metrics, %v", len(all), err)
	}
}

func TestAHostWithoutACollectorPassesTheTraceOnEvenThroughAThread(t *testing.T) {
	t.Parallel()
	cfg := config(t)
	cfg.Adapter = write(t, `
from concurrent.futures import ThreadPoolExecutor
from snakepit import Context, tool

@tool
def ask(ctx: Context) -> list[str]:
    with ThreadPoolExecutor() as threads:
        return [ctx.host.span(), threads.submit(ctx.host.span).result()]
`)
	sp := start(t, cfg)
	err := snakepit.Handle(t.Context(), sp, "span", func(ctx context.Context, _ struct{}) (string, error) {
		return trace.SpanContextFromContext(ctx).SpanID().String(), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	span := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled})
	var got [2]string
	if err := sp.Call(trace.ContextWithSpanContext(t.Context(), span), "ask", nil, &got); err != nil || got[0] != span.SpanID().String() || got[1] != got[0] {
		t.Error(got, err)
	}
}

func TestWrongKnobsOfTelemetryAreRefusedBeforeAStart(t *testing.T) {
	t.Parallel()
	for knob, want := range map[string]string{
		"http_listen=0.0.0.0:9568": "needs TLS: it's beyond loopback", "http_listen=localhost": "isn't PORT or HOST:PORT",
		"otlp_endpoint=localhost:4317": "begins with http://", "log_categories=pool,rafts": "isn't one of",
	} {
		if err := assembly.Check(config(t, knob)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", knob, err)
		}
	}
}
