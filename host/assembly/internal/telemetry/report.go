package telemetry

import (
	"maps"
	"path"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// These constants bound what a worker reports. The Python SDK keeps to them; the host doesn't rely on that.
const (
	maxReport       = 128 << 10
	maxLabels       = 8
	maxLabelValue   = 128
	maxAttributes   = 32
	maxItems        = 32 // of a list in an attribute, whose texts have maxText bytes together
	maxText         = 256
	eventsPerSecond = 100 // of one pool
)

// report is the arguments of driver.Report. proto/LANE.md describes them.
type report struct {
	Points  []point        `json:"points"`
	Events  []adapterEvent `json:"events"`
	Spans   []workerSpan   `json:"spans"`
	Dropped uint32         `json:"dropped"`
}

type adapterEvent struct {
	Name   string            `json:"name"`
	Fields map[string]string `json:"fields"`
}

type workerSpan struct {
	Trace        string         `json:"trace"`
	ID           string         `json:"id"`
	Parent       string         `json:"parent"`
	Name         string         `json:"name"`
	Kind         int            `json:"kind"`
	Start        int64          `json:"start"`
	End          int64          `json:"end"`
	Attributes   map[string]any `json:"attributes"`
	Error        string         `json:"error"`
	Scope        string         `json:"scope"`
	ScopeVersion string         `json:"scope_version"`
}

// WorkerReported implements plugin.Observer. It counts the items of a report that are invalid or
// beyond a limit, and takes the rest.
func (h *Hub) WorkerReported(pool string, id driver.WorkerID, payload []byte) error {
	if len(payload) > maxReport {
		h.dropped.invalid.Add(1)
		return errdefs.New(errdefs.PayloadTooLarge, "a report of %d bytes; at most %d", len(payload), maxReport)
	}
	h.reporting.Lock()
	defer h.reporting.Unlock()
	var r report
	if err := values.Decode(payload, &r); err != nil {
		h.dropped.invalid.Add(1)
		return errdefs.Wrap(errdefs.InvalidArguments, err, "a report")
	}
	h.dropped.inWorker.Add(uint64(r.Dropped))
	for _, p := range r.Points {
		h.takePoint(h.adapterOf(pool), id, p)
	}
	for _, e := range r.Events {
		h.takeEvent(pool, id, e)
	}
	for _, s := range r.Spans {
		h.takeSpan(id, s)
	}
	return nil
}

// admit checks the name and labels of a metric or event, and cleans the values in place. A label
// with an empty value is removed, as Prometheus does.
func (h *Hub) admit(name string, labels map[string]string) bool {
	valid := isName(name) && len(labels) <= maxLabels
	for key := range labels {
		valid = valid && isName(key) && !isReservedLabel(key)
	}
	if !valid {
		h.dropped.invalid.Add(1)
		return false
	}
	if !h.isAllowed(name) {
		h.dropped.notAllowed.Add(1)
		return false
	}
	for key, value := range labels {
		labels[key] = names.Line(h.cfg.Policy.RedactField(key, value), maxLabelValue)
		if labels[key] == "" {
			delete(labels, key)
		}
	}
	return true
}

// isAllowed reports whether a name matches a pattern of Config.Allowed.
func (h *Hub) isAllowed(name string) bool {
	return slices.ContainsFunc(h.cfg.Allowed, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // A malformed pattern matches nothing.
		return matches
	})
}

// isName reports whether s is 1 to 64 bytes of [a-z][a-z0-9_]*.
func isName(s string) bool {
	for i, c := range []byte(s) {
		switch {
		case 'a' <= c && c <= 'z':
		case i > 0 && c == '_':
		case i > 0 && '0' <= c && c <= '9':
		default:
			return false
		}
	}
	return s != "" && len(s) <= names.MaxName
}

func isReservedLabel(key string) bool {
	return slices.Contains([]string{"pool", "overflow", "event", "le", "quantile", "instance", "job"}, key)
}

func (h *Hub) takeEvent(pool string, id driver.WorkerID, e adapterEvent) {
	if !h.admit(e.Name, e.Fields) {
		return
	}
	a := h.adapterOf(pool)
	if time.Since(a.eventsSince) >= time.Second {
		a.eventsSince, a.events = time.Now(), 0
	}
	a.events++
	if a.events > eventsPerSecond {
		h.dropped.limit.Add(1)
		return
	}
	fields := map[string]string{"event": e.Name}
	maps.Copy(fields, e.Fields)
	h.Emit(events.Event{Kind: events.Adapter, Pool: pool, Worker: string(id), Fields: fields})
}

func (h *Hub) takeSpan(id driver.WorkerID, s workerSpan) {
	traceID, badTrace := trace.TraceIDFromHex(s.Trace)
	spanID, badID := trace.SpanIDFromHex(s.ID)
	parent, badParent := trace.SpanIDFromHex(s.Parent)
	if h.tracer == nil || badTrace != nil || badID != nil || badParent != nil || s.Start < 0 || len(s.Attributes) > maxAttributes {
		h.dropped.invalid.Add(1)
		return
	}
	span := &tracing.Span{
		Context: trace.NewSpanContext(trace.SpanContextConfig{TraceID: traceID, SpanID: spanID, TraceFlags: trace.FlagsSampled}),
		Parent:  parent, Name: names.Line(h.cfg.Policy.Redact(s.Name), maxText), Kind: trace.ValidateSpanKind(trace.SpanKind(s.Kind)),
		Start: time.Unix(0, s.Start), End: time.Unix(0, max(s.Start, s.End)), ErrorType: names.Line(s.Error, maxText),
		Scope: names.Line(s.Scope, maxText), ScopeVersion: names.Line(s.ScopeVersion, names.MaxName),
	}
	for key, value := range s.Attributes {
		span.Attributes = append(span.Attributes, h.attributeOf(names.Line(key, names.MaxName), value))
	}
	span.Attributes = append(span.Attributes, attribute.String("snakepit.worker", string(id)))
	h.tracer.Add(span)
}

func (h *Hub) attributeOf(key string, value any) attribute.KeyValue {
	switch v := value.(type) {
	case []any:
		return h.listOf(key, v[:min(len(v), maxItems)])
	case bool:
		return attribute.Bool(key, v)
	case int64:
		return attribute.Int64(key, v)
	case float64:
		return attribute.Float64(key, v)
	}
	text, _ := value.(string)
	return attribute.String(key, names.Line(h.cfg.Policy.RedactField(key, text), maxText))
}

// listOf makes an attribute of a list. OpenTelemetry's lists have one type, which the first item sets.
func (h *Hub) listOf(key string, items []any) attribute.KeyValue {
	if len(items) > 0 {
		switch items[0].(type) {
		case bool:
			return attribute.BoolSlice(key, itemsAs[bool](items))
		case int64:
			return attribute.Int64Slice(key, itemsAs[int64](items))
		case float64:
			return attribute.Float64Slice(key, itemsAs[float64](items))
		}
	}
	texts, room := itemsAs[string](items), maxText
	for i, text := range texts {
		if room == 0 {
			return attribute.StringSlice(key, texts[:i])
		}
		texts[i] = names.Line(h.cfg.Policy.RedactField(key, text), room)
		room -= len(texts[i])
	}
	return attribute.StringSlice(key, texts)
}

// itemsAs returns the items of one type.
func itemsAs[T any](items []any) (all []T) {
	for _, item := range items {
		if v, ok := item.(T); ok {
			all = append(all, v)
		}
	}
	return all
}
