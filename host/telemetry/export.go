package telemetry

import (
	"context"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
)

const (
	// exportTimeout bounds one export with its retries.
	exportTimeout = 10 * time.Second
	// flushTimeout is how long a collector may delay the host's end.
	flushTimeout = time.Second
)

// OTLP says where traces and metrics are pushed. The exporters also read the variables
// OTEL_EXPORTER_OTLP_* of the process, for headers, certificates and compression.
type OTLP struct {
	Endpoint   string // a URL; empty: nothing is pushed
	GRPC       bool
	Interval   time.Duration // between pushes of metrics; zero: there are none
	TraceRatio float64
}

func (o OTLP) url(signal string) string { return strings.TrimRight(o.Endpoint, "/") + "/v1/" + signal }

// Run logs incidents and exports until ctx ends, and then what is left. node is the host's name.
func (h *Hub) Run(ctx context.Context, node string) {
	sending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	var parts sync.WaitGroup
	parts.Go(func() { h.logIncidents(ctx) })
	if h.tracer != nil {
		parts.Go(func() { h.exportSpans(sending, ctx.Done(), h.resource(node)) })
	}
	if h.tracer != nil && h.cfg.OTLP.Interval > 0 {
		parts.Go(func() { h.exportMetrics(sending, ctx.Done(), h.resource(node)) })
	}
	<-ctx.Done()
	defer time.AfterFunc(flushTimeout, cancel).Stop()
	parts.Wait()
}

// resource describes this host. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES have the last word.
func (h *Hub) resource(node string) *resource.Resource {
	machine, _ := os.Hostname() // empty: unknown
	return resource.NewSchemaless(append([]attribute.KeyValue{
		attribute.String("service.name", "snakepit"), attribute.String("service.version", h.cfg.Version),
		attribute.String("service.instance.id", machine+":"+strconv.Itoa(os.Getpid())),
		attribute.String("host.name", machine), attribute.String("snakepit.node", node),
	}, resource.Environment().Attributes()...)...)
}

// repeat calls send each interval, when wake has a value, and once more after stop is closed.
func repeat(interval time.Duration, wake, stop <-chan struct{}, send func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for last := false; !last; send() {
		select {
		case <-ticker.C:
		case <-wake:
		case <-stop:
			last = true
		}
	}
}

// exportState counts what the exports of one signal lose, and logs where a failure begins and ends.
type exportState struct {
	hub     *Hub
	signal  string
	failing bool
}

func (s *exportState) try(ctx context.Context, items int, export func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	err, cfg := export(ctx), s.hub.cfg
	switch {
	case err != nil && !s.failing:
		cfg.Logger.Error(s.signal+" don't reach the collector, and are dropped until they do", "otlp_endpoint", cfg.OTLP.Endpoint, "error", err)
	case err == nil && s.failing:
		cfg.Logger.Info(s.signal + " reach the collector again")
	}
	if s.failing = err != nil; s.failing {
		s.hub.dropped.export.Add(uint64(items)) //nolint:gosec // a count
	}
	return !s.failing
}
