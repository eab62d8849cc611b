// Package otelenv decides what a host exports, from its knobs and OpenTelemetry's standard variables.
// As their specification asks, an empty variable counts as unset, and a value that isn't understood is
// ignored with a warning. No variable starts an export unless the knob otlp_endpoint is set.
package otelenv

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/config"
)

// fromVariables is the value of otlp_endpoint that takes the endpoints from the variables.
const fromVariables = "env"

// Export says what is sent where. The zero value sends nothing.
type Export struct {
	Traces, Metrics Target
	TraceRatio      float64
	IgnoresParents  bool     // TraceRatio also decides for calls that come with a trace
	Warnings        []string // one for each variable that is ignored
}

// Target is where one signal goes.
type Target struct {
	URL  string // empty: the signal isn't sent
	GRPC bool
}

// For returns the target of the signal "traces" or "metrics" under a collector's base URL.
func (t Target) For(signal string) Target {
	if t.URL != "" && !t.GRPC {
		t.URL = strings.TrimRight(t.URL, "/") + "/v1/" + signal
	}
	return t
}

// Resolve reads the knobs and the variables.
func Resolve(c *config.Config, getenv func(string) string) Export {
	r := reader{config: c, getenv: getenv}
	if c.OTLPEndpoint == "" || r.isTrue("OTEL_SDK_DISABLED") {
		return Export{}
	}
	if c.OTLPEndpoint == fromVariables && EndpointVariable(getenv) == "" {
		r.warn("otlp_endpoint is env, but OTEL_EXPORTER_OTLP_ENDPOINT isn't set: nothing is sent")
	}
	r.out.Traces = r.target("traces")
	if c.OTLPInterval > 0 {
		r.out.Metrics = r.target("metrics")
	}
	r.readSampler()
	return r.out
}

// EndpointVariable returns the name of a variable that names a collector; empty: none does.
func EndpointVariable(getenv func(string) string) string {
	for _, name := range []string{"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT"} {
		if strings.TrimSpace(getenv(name)) != "" {
			return name
		}
	}
	return ""
}

type reader struct {
	config *config.Config
	getenv func(string) string
	out    Export
}

func (r *reader) text(name string) string { return strings.TrimSpace(r.getenv(name)) }

func (r *reader) word(name string) string { return strings.ToLower(r.text(name)) }

func (r *reader) isSet(knob string) bool { return !r.config.Origin(knob).IsDefault() }

func (r *reader) warn(text string) {
	if !slices.Contains(r.out.Warnings, text) {
		r.out.Warnings = append(r.out.Warnings, text)
	}
}

// ignore doesn't quote the value, which may have a credential.
func (r *reader) ignore(name, want string) { r.warn(fmt.Sprintf("%s is ignored: want %s", name, want)) }

func (r *reader) isTrue(name string) bool {
	if !slices.Contains([]string{"", "true", "false"}, r.word(name)) {
		r.ignore(name, "true or false")
	}
	return r.word(name) == "true"
}

// variableOf returns the signal's own variable for an option if that is set, or else the common one.
func (r *reader) variableOf(signal, option string) string {
	if own := "OTEL_EXPORTER_OTLP_" + strings.ToUpper(signal) + "_" + option; r.text(own) != "" {
		return own
	}
	return "OTEL_EXPORTER_OTLP_" + option
}

func (r *reader) target(signal string) Target {
	t := Target{URL: r.config.OTLPEndpoint, GRPC: r.config.OTLPProtocol == "grpc"}
	switch {
	case !r.wantsOTLP(signal):
		return Target{}
	case t.URL != fromVariables:
		return t.For(signal)
	case !r.isSet("otlp_protocol"):
		t.GRPC = r.wantsGRPC(signal)
	}
	name := r.variableOf(signal, "ENDPOINT")
	t.URL = r.text(name)
	if t.URL == "" {
		return Target{}
	}
	if t.GRPC && !strings.Contains(t.URL, "://") {
		t.URL = r.schemeOf(signal) + t.URL
	}
	if u, err := url.Parse(t.URL); err != nil || u.Host == "" || u.User != nil || (u.Scheme != "http" && u.Scheme != "https") {
		r.ignore(name, "a URL that begins with http:// or https://, without credentials")
		return Target{}
	}
	if name == "OTEL_EXPORTER_OTLP_ENDPOINT" {
		return t.For(signal)
	}
	return t
}

// wantsOTLP reads a signal's list of exporters. /metrics stands for the exporter prometheus.
func (r *reader) wantsOTLP(signal string) bool {
	name := "OTEL_" + strings.ToUpper(signal) + "_EXPORTER"
	list := strings.Fields(strings.ReplaceAll(r.word(name), ",", " "))
	switch {
	case len(list) == 0 || slices.Contains(list, "otlp"):
		return true
	case slices.Contains(list, "none"), signal == "metrics" && slices.Contains(list, "prometheus"):
		return false
	}
	r.ignore(name, "otlp or none")
	return true
}

func (r *reader) wantsGRPC(signal string) bool {
	name := r.variableOf(signal, "PROTOCOL")
	switch r.word(name) {
	case "", "grpc", "http/protobuf":
	case "http/json": // the exporter of traces reads the variable itself
		if signal == "metrics" {
			r.warn(name + " is http/json, but metrics are sent as http/protobuf")
		}
	default:
		r.ignore(name, "grpc or http/protobuf")
	}
	return r.word(name) == "grpc"
}

func (r *reader) schemeOf(signal string) string {
	if r.isTrue(r.variableOf(signal, "INSECURE")) {
		return "http://"
	}
	return "https://"
}

// readSampler lets the knob trace_ratio win over the variable, unless that turns traces off.
func (r *reader) readSampler() {
	const name = "OTEL_TRACES_SAMPLER"
	r.out.TraceRatio = r.config.TraceRatio
	if r.word(name) == "always_off" {
		r.out.Traces = Target{}
	}
	if r.word(name) == "" || r.isSet("trace_ratio") {
		return
	}
	sampler, followsParents := strings.CutPrefix(r.word(name), "parentbased_")
	switch sampler {
	case "always_on":
		r.out.TraceRatio = 1
	case "always_off":
		r.out.TraceRatio = 0
	case "traceidratio":
		r.out.TraceRatio = r.ratio()
	default:
		r.ignore(name, "always_on, always_off or traceidratio, with or without parentbased_ in front")
		return
	}
	r.out.IgnoresParents = !followsParents
}

func (r *reader) ratio() float64 {
	const name = "OTEL_TRACES_SAMPLER_ARG"
	if ratio, err := strconv.ParseFloat(r.text(name), 64); err == nil && ratio >= 0 && ratio <= 1 {
		return ratio
	}
	if r.text(name) != "" {
		r.ignore(name, "a number from 0 to 1")
	}
	return 1
}
