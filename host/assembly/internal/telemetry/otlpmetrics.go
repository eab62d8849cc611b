//go:build !snakepit_nootlp

package telemetry

import (
	"context"
	"errors"

	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/snakepit-go/snakepit/internal/otelenv"
)

// exportMetrics pushes what /metrics has, under the same names.
func (h *Hub) exportMetrics(ctx context.Context, stop <-chan struct{}, from *resource.Resource) {
	exporter, err := metricExporter(ctx, h.cfg.Export.Metrics)
	if err != nil {
		h.cfg.Logger.Error("no metrics are sent to the collector", "error", err)
		return
	}
	defer func() { _ = exporter.Shutdown(ctx) }() // The exporter buffers no metrics, so none are lost.
	producer := bridge.NewMetricProducer(bridge.WithGatherer(h.gatherer()))
	state := exportState{hub: h, signal: "metrics", url: h.cfg.Export.Metrics.URL}
	repeat(h.cfg.OTLP.Interval, nil, stop, func() {
		state.try(ctx, 1, func(ctx context.Context) error {
			scopes, err := producer.Produce(ctx)
			h.setUnits(scopes)
			return errors.Join(err, exporter.Export(ctx, &metricdata.ResourceMetrics{Resource: from, ScopeMetrics: scopes}))
		})
	})
}

func metricExporter(ctx context.Context, to otelenv.Target) (metric.Exporter, error) {
	if to.GRPC {
		return otlpmetricgrpc.New(ctx, otlpmetricgrpc.WithEndpointURL(to.URL))
	}
	return otlpmetrichttp.New(ctx, otlpmetrichttp.WithEndpointURL(to.URL))
}

func (h *Hub) setUnits(scopes []metricdata.ScopeMetrics) {
	units := map[string]string{}
	for _, g := range Catalogue() {
		for _, m := range g.Metrics {
			units[m.Name] = m.Unit
		}
	}
	h.reporting.Lock()
	for name, m := range h.families {
		units[name] = m.Unit
	}
	h.reporting.Unlock()
	for _, scope := range scopes {
		for i, m := range scope.Metrics {
			scope.Metrics[i].Unit = units[m.Name]
		}
	}
}
