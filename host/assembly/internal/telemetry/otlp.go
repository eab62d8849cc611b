//go:build !snakepit_nootlp

package telemetry

import (
	"context"
	"os"
	"regexp"
	"strconv"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/snakepit-go/snakepit/internal/names"
)

// exportTimeout bounds one export with its retries.
const exportTimeout = 10 * time.Second

// export pushes spans and metrics until stop is closed, and then pushes what is left. ctx bounds
// each push.
func (h *Hub) export(ctx context.Context, stop <-chan struct{}, node string) {
	var metrics sync.WaitGroup
	defer metrics.Wait()
	if h.cfg.OTLP.Interval > 0 && h.cfg.Export.Metrics.URL != "" {
		metrics.Go(func() { h.exportMetrics(ctx, stop, h.resource(node)) })
	}
	if h.tracer != nil {
		h.exportSpans(ctx, stop, h.resource(node))
	}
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
	for {
		select {
		case <-ticker.C:
		case <-wake:
		case <-stop:
			send()
			return
		}
		send()
	}
}

// exportState counts what the exports of one signal lose, and logs where a failure begins and ends.
type exportState struct {
	hub      *Hub
	signal   string
	url      string
	failing  bool
	remarked time.Time // when the log last had a partial success
}

// try calls export, and reports whether it has succeeded. If not, its items count as dropped. After
// a partial success only the rejected items do.
func (s *exportState) try(ctx context.Context, items int, export func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	cfg := s.hub.cfg
	err := export(ctx)
	if remark, rejected, ok := partialSuccess(err); ok {
		s.notePartial(remark, min(rejected, uint64(items))) //nolint:gosec // a count
		err = nil
	}
	switch {
	case err != nil && !s.failing:
		cfg.Logger.Error(s.signal+" don't reach the collector, and are dropped until they do", "otlp_endpoint", s.url, "error", err)
	case err == nil && s.failing:
		cfg.Logger.Info(s.signal + " reach the collector again")
	}
	s.failing = err != nil
	if s.failing {
		s.hub.dropped.export.Add(uint64(items)) //nolint:gosec // a count
	}
	return !s.failing
}

// partialPattern matches the exporters' error for a partial success, whose types are internal to them.
var partialPattern = regexp.MustCompile(`(?s)^(?:[a-z ]+: )?OTLP partial success: (.*) \((\d+) [a-z ]+ rejected\)$`)

// partialSuccess reads the answer of a collector that has accepted a request with a remark.
func partialSuccess(err error) (remark string, rejected uint64, ok bool) {
	if err == nil {
		return "", 0, false
	}
	found := partialPattern.FindStringSubmatch(err.Error())
	if found == nil {
		return "", 0, false
	}
	rejected, err = strconv.ParseUint(found[2], 10, 64)
	return names.Line(found[1], maxText), rejected, err == nil
}

// notePartial counts what was rejected, and logs at most one line a minute.
func (s *exportState) notePartial(remark string, rejected uint64) {
	s.hub.dropped.export.Add(rejected)
	if time.Since(s.remarked) < time.Minute {
		return
	}
	s.remarked = time.Now()
	if rejected == 0 {
		s.hub.cfg.Logger.Warn("the collector accepts "+s.signal+" with a warning", "warning", remark)
		return
	}
	s.hub.cfg.Logger.Error("the collector rejects a part of the "+s.signal, "why", remark)
}
