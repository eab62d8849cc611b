// Package telemetry shows a host to its operators: the catalogue of metrics, their export to
// Prometheus and over OTLP, the export of spans, events, and what adapters report.
//
// Metrics are read from counters that the engine keeps anyway, at each scrape or push. The build
// tag snakepit_nootlp leaves the export over OTLP out.
//
// # What is dropped
//
// snakepit_telemetry_dropped_total counts items by these causes:
//
//   - not_allowed: the name doesn't match the knob adapter_telemetry.
//   - overflow: a metric has more series than adapter_series, or a pool more than 20,000 series and buckets.
//     The item is counted in the series with the label overflow="true".
//   - limit: a pool's living workers have reported more than 128 metrics, or more than 100 events in a
//     second.
//   - in_worker: the item has an undeclared label, is NaN, or adds a negative amount. Or the worker exceeds
//     128 declarations, 32 attributes in a span, 100 events or 2,048 spans a second, or between two reports
//     2,000 series of one metric or 10,000 in all. Surplus series go to the overflow series.
//   - invalid: a report breaks the rules of proto/LANE.md, or uses a name that has another type elsewhere.
//   - span_queue: 8,192 spans are already waiting to be sent.
//   - export: the collector didn't accept spans, or a push of metrics.
//
// # Concurrency
//
// A Hub is safe for concurrent use. Run owns the goroutines that export.
//
// # Errors
//
// A failed export is counted and logged, and never reaches a call. WorkerReported fails with
// invalid_arguments and payload_too_large.
package telemetry
