package telemetry

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/otelenv"
)

// flushTimeout is how long a collector may delay the host's end.
const flushTimeout = time.Second

// OTLP says where traces and metrics are pushed. The exporters also read the variables
// OTEL_EXPORTER_OTLP_* of the process, for headers, certificates and compression.
//
// A program that was built with the tag snakepit_nootlp has no exporters. If Endpoint is set there,
// [Hub.Run] logs an error and pushes nothing.
type OTLP struct {
	Endpoint   string // a URL; empty: nothing is pushed
	GRPC       bool
	Interval   time.Duration // between pushes of metrics; zero: there are none
	TraceRatio float64
}

func (o OTLP) export() *otelenv.Export {
	base := otelenv.Target{URL: o.Endpoint, GRPC: o.GRPC}
	return &otelenv.Export{Traces: base.For("traces"), Metrics: base.For("metrics"), TraceRatio: o.TraceRatio}
}

// Run logs incidents and exports until ctx ends. It then exports what is left, for at most a
// second. node is the host's name.
func (h *Hub) Run(ctx context.Context, node string) {
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	var parts sync.WaitGroup
	parts.Go(func() { h.logIncidents(ctx) })
	for _, warning := range h.cfg.Export.Warnings {
		h.cfg.Logger.Error(warning)
	}
	if h.cfg.OTLP.Endpoint != "" {
		parts.Go(func() { h.export(sending, ctx.Done(), node) })
	}
	<-ctx.Done()
	defer time.AfterFunc(flushTimeout, cancel).Stop()
	parts.Wait()
}
