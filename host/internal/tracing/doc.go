// Package tracing carries W3C trace context in the metadata of calls, and records the spans of
// sampled calls. host/assembly/internal/telemetry exports them.
//
// It doesn't use OpenTelemetry's tracer: that costs a microsecond or two for a span that isn't
// sampled, and can't take the ids of spans that a worker has made.
//
// # Concurrency
//
// A Tracer is safe for concurrent use, and never blocks. A Span is finished once.
//
// # Errors
//
// The package returns none. A malformed traceparent counts as none.
package tracing
