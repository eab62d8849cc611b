package tracing

import (
	"context"
	"maps"

	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit/internal/names"
)

const (
	parentKey = "traceparent"
	stateKey  = "tracestate"
	// spansKey tells a worker that the host exports the spans that it reports.
	spansKey = "snakepit-spans"
)

// Has reports whether metadata name a span.
func Has(metadata map[string]string) bool { return metadata[parentKey] != "" }

// Extract returns ctx with the span and the baggage that metadata have.
func Extract(ctx context.Context, metadata map[string]string) context.Context {
	ctx = extractBaggage(ctx, metadata)
	if !Has(metadata) {
		return ctx
	}
	return propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier(metadata))
}

// Inject returns metadata with the span and the baggage of ctx, unless they have their own. The map
// that it's given isn't changed.
func Inject(ctx context.Context, metadata map[string]string) map[string]string {
	if span := trace.SpanContextFromContext(ctx); span.IsValid() && !Has(metadata) {
		metadata = naming(span, metadata)
	}
	return injectBaggage(ctx, metadata)
}

func naming(span trace.SpanContext, metadata map[string]string) map[string]string {
	metadata = with(metadata, parentKey, "00-"+span.TraceID().String()+"-"+span.SpanID().String()+"-"+span.TraceFlags().String())
	if state := span.TraceState(); state.Len() > 0 {
		return with(metadata, stateKey, state.String())
	}
	return metadata
}

// with returns a copy with one more entry. An entry that doesn't fit is left out: tracing must
// not make a call fail.
func with(metadata map[string]string, key, value string) map[string]string {
	more := make(map[string]string, len(metadata)+1)
	maps.Copy(more, metadata)
	more[key] = value
	if names.CheckMetadata(more) != nil {
		return metadata
	}
	return more
}
