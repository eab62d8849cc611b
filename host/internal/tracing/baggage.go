package tracing

import (
	"context"

	"go.opentelemetry.io/otel/baggage"
)

const (
	baggageKey = "baggage"
	// maxBaggage leaves half of a call's metadata to the caller and to the trace context.
	maxBaggage = 2 << 10
)

// HasBaggage reports whether metadata have W3C baggage.
func HasBaggage(metadata map[string]string) bool { return metadata[baggageKey] != "" }

// extractBaggage returns ctx with the baggage of metadata, if that is valid.
func extractBaggage(ctx context.Context, metadata map[string]string) context.Context {
	if !HasBaggage(metadata) {
		return ctx
	}
	b, _ := baggage.Parse(metadata[baggageKey]) // invalid members are left out
	if b.Len() == 0 {
		return ctx
	}
	return baggage.ContextWithBaggage(ctx, b)
}

// injectBaggage returns metadata with the baggage of ctx, unless they have their own.
func injectBaggage(ctx context.Context, metadata map[string]string) map[string]string {
	b := baggage.FromContext(ctx)
	if b.Len() == 0 || HasBaggage(metadata) {
		return metadata
	}
	if text := b.String(); len(text) <= maxBaggage {
		return with(metadata, baggageKey, text)
	}
	return metadata
}
