package config

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"time"

	"github.com/snakepit-go/snakepit/internal/logcategory"
)

func telemetryKnobs() []Knob {
	const layer = "telemetry"
	return []Knob{
		{
			Name: "otlp_endpoint", Kind: Text, Scope: OfHost, Layer: layer, Effect: ByRestart, check: checkEndpoint,
			Text: "The URL of an OpenTelemetry collector for traces and metrics, such as `http://localhost:4318`. With `env`, the variable OTEL_EXPORTER_OTLP_ENDPOINT names it. If it's empty, the host sends nothing and records no spans.",
			slot: in(func(s *Settings) *string { return &s.OTLPEndpoint }),
		},
		{
			Name: "otlp_protocol", Kind: Choice, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "http", Choices: []string{"http", "grpc"}, Words: []Word{{"http/protobuf", "http"}},
			Text: "The protocol by which traces and metrics go to `otlp_endpoint`. Collectors usually take http on port 4318, and grpc on port 4317.",
			slot: in(func(s *Settings) *string { return &s.OTLPProtocol }),
		},
		{
			Name: "otlp_interval", Kind: Duration, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "15s", Min: "100ms", Max: "1h", Words: []Word{{"off", time.Duration(0)}},
			Text: "How often the host sends metrics to `otlp_endpoint`. With off, it sends only traces.",
			slot: in(func(s *Settings) *time.Duration { return &s.OTLPInterval }),
		},
		{
			Name: "trace_ratio", Kind: Number, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "0.01", Min: "0", Max: "1",
			Text: "The share of calls for which the host starts a trace. A call that comes with a trace context is traced if its caller is, whatever this knob says. If the knob isn't set, the variable OTEL_TRACES_SAMPLER can choose.",
			slot: in(func(s *Settings) *float64 { return &s.TraceRatio }),
		},
		{
			Name: "log_categories", Kind: Texts, Scope: OfHost, Layer: layer, Effect: Live, check: checkCategories,
			Text: "The parts of the host that may log below the level error: " + logcategory.Names + ". If it's empty, all parts may.",
			slot: in(func(s *Settings) *[]string { return &s.LogCategories }),
		},
		{
			Name: "adapter_telemetry", Kind: Texts, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "*", check: checkPatterns,
			Text: "The names of the metrics and events that adapters may report. In a name, * stands for any text.",
			slot: in(func(s *Settings) *[]string { return &s.AdapterTelemetry }),
		},
		{
			Name: "adapter_series", Kind: Int, Scope: OfHost, Layer: layer, Effect: ByRestart, Default: "200", Min: "1", Max: "2000",
			Text: "How many combinations of label values one metric of an adapter may have. Further combinations are counted together, in the metric's overflow series.",
			slot: in(func(s *Settings) *int { return &s.AdapterSeries }),
		},
	}
}

func checkEndpoint(v any) error {
	text, _ := v.(string)
	switch u, err := url.Parse(text); {
	case text == "" || text == "env":
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return errors.New("want a URL that begins with http:// or https:// (also with the protocol grpc), or the word env")
	case u.User != nil:
		return errors.New("credentials don't belong in the URL: put them into the variable OTEL_EXPORTER_OTLP_HEADERS")
	}
	return nil
}

func checkCategories(v any) error {
	all, _ := v.([]string)
	for _, name := range all {
		if logcategory.Of(name) == "" {
			return fmt.Errorf("%q isn't one of %s", clip(name), logcategory.Names)
		}
	}
	return nil
}

func checkPatterns(v any) error {
	all, _ := v.([]string)
	for _, pattern := range all {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("%q isn't a valid pattern: write a name, in which * stands for any text", clip(pattern))
		}
	}
	return nil
}
