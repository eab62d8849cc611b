//go:build !snakepit_nootlp

package telemetry

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	commonv1 "go.opentelemetry.io/proto/otlp/common/v1"
	resourcev1 "go.opentelemetry.io/proto/otlp/resource/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/otelenv"
)

// spanInterval is how long a span waits for others at most.
const spanInterval = time.Second

func (h *Hub) exportSpans(ctx context.Context, stop <-chan struct{}, from *resource.Resource) {
	client := traceClient(h.cfg.Export.Traces)
	if err := client.Start(ctx); err != nil {
		h.cfg.Logger.Error("no traces are sent to the collector", "error", err)
		return
	}
	defer func() { _ = client.Stop(ctx) }() // The client buffers no spans, so none are lost.
	state := exportState{hub: h, signal: "traces", url: h.cfg.Export.Traces.URL}
	repeat(spanInterval, h.tracer.Batch(), stop, func() {
		for {
			spans := h.tracer.Take()
			if len(spans) == 0 {
				return
			}
			upload := func(ctx context.Context) error { return client.UploadTraces(ctx, spansToWire(from, spans)) }
			sent := state.try(ctx, len(spans), upload)
			if !sent || len(spans) < tracing.BatchSize {
				return
			}
		}
	})
}

func traceClient(to otelenv.Target) otlptrace.Client {
	if to.GRPC {
		return otlptracegrpc.NewClient(otlptracegrpc.WithEndpointURL(to.URL))
	}
	return otlptracehttp.NewClient(otlptracehttp.WithEndpointURL(to.URL))
}

// spansToWire repeats the resource for each scope, since a receiver that was written against an earlier
// version may read only the first scope of a resource.
func spansToWire(from *resource.Resource, spans []*tracing.Span) (all []*tracev1.ResourceSpans) {
	origin := &resourcev1.Resource{Attributes: attributesToWire(from.Attributes())}
	byName := map[[2]string]*tracev1.ScopeSpans{}
	for _, s := range spans {
		key := [2]string{s.Scope, s.ScopeVersion}
		if byName[key] == nil {
			byName[key] = &tracev1.ScopeSpans{Scope: &commonv1.InstrumentationScope{Name: cmp.Or(s.Scope, "snakepit"), Version: s.ScopeVersion}}
			all = append(all, &tracev1.ResourceSpans{Resource: origin, ScopeSpans: []*tracev1.ScopeSpans{byName[key]}})
		}
		byName[key].Spans = append(byName[key].Spans, spanToWire(s))
	}
	return all
}

//nolint:gosec // times are after 1970, and kinds have OTLP's numbers
func spanToWire(s *tracing.Span) *tracev1.Span {
	traceID, id, attributes := s.Context.TraceID(), s.Context.SpanID(), s.Attributes
	w := &tracev1.Span{
		TraceId: traceID[:], SpanId: id[:], TraceState: s.Context.TraceState().String(), Flags: uint32(s.Context.TraceFlags()),
		Name: s.Name, Kind: tracev1.Span_SpanKind(s.Kind), StartTimeUnixNano: uint64(s.Start.UnixNano()), EndTimeUnixNano: uint64(s.End.UnixNano()),
	}
	if s.Parent.IsValid() {
		w.ParentSpanId = s.Parent[:]
	}
	if s.ErrorType != "" {
		w.Status = &tracev1.Status{Code: tracev1.Status_STATUS_CODE_ERROR}
	}
	hasOwnType := slices.ContainsFunc(attributes, func(a attribute.KeyValue) bool { return a.Key == "error.type" })
	if s.ErrorType != "" && !hasOwnType {
		attributes = append(attributes, attribute.String("error.type", s.ErrorType))
	}
	w.Attributes = attributesToWire(attributes)
	return w
}

func attributesToWire(all []attribute.KeyValue) []*commonv1.KeyValue {
	list := make([]*commonv1.KeyValue, len(all))
	for i, a := range all {
		list[i] = &commonv1.KeyValue{Key: string(a.Key), Value: valueToWire(a.Value)}
	}
	return list
}

func valueToWire(v attribute.Value) *commonv1.AnyValue {
	switch v.Type() { //nolint:exhaustive // spans have no other types
	case attribute.BOOLSLICE:
		return listToWire(v.AsBoolSlice(), attribute.BoolValue)
	case attribute.INT64SLICE:
		return listToWire(v.AsInt64Slice(), attribute.Int64Value)
	case attribute.FLOAT64SLICE:
		return listToWire(v.AsFloat64Slice(), attribute.Float64Value)
	case attribute.STRINGSLICE:
		return listToWire(v.AsStringSlice(), attribute.StringValue)
	case attribute.BOOL:
		return &commonv1.AnyValue{Value: &commonv1.AnyValue_BoolValue{BoolValue: v.AsBool()}}
	case attribute.INT64:
		return &commonv1.AnyValue{Value: &commonv1.AnyValue_IntValue{IntValue: v.AsInt64()}}
	case attribute.FLOAT64:
		return &commonv1.AnyValue{Value: &commonv1.AnyValue_DoubleValue{DoubleValue: v.AsFloat64()}}
	}
	return &commonv1.AnyValue{Value: &commonv1.AnyValue_StringValue{StringValue: v.AsString()}}
}

func listToWire[T any](items []T, valueOf func(T) attribute.Value) *commonv1.AnyValue {
	list := &commonv1.ArrayValue{}
	for _, item := range items {
		list.Values = append(list.Values, valueToWire(valueOf(item)))
	}
	return &commonv1.AnyValue{Value: &commonv1.AnyValue_ArrayValue{ArrayValue: list}}
}
