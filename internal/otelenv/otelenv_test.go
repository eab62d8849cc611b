package otelenv_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/otelenv"
)

func TestKnobsAndVariablesDecideWhatIsSent(t *testing.T) {
	t.Parallel()
	const knob, env, otlp = "otlp_endpoint=http://k ", "otlp_endpoint=env ", " OTEL_EXPORTER_OTLP_"
	for given, want := range map[string]string{
		otlp + "ENDPOINT=http://v":        "{{ false} { false}",
		knob + otlp + "ENDPOINT=http://v": "{http://k/v1/traces false} {http://k/v1/metrics false} 0.01 false []",
		env:                               "nothing is sent",
		env + otlp + "ENDPOINT=http://v/a/" + otlp + "METRICS_ENDPOINT=http://m":         "{http://v/a/v1/traces false} {http://m false}",
		env + otlp + "ENDPOINT=v:4317" + otlp + "PROTOCOL=grpc":                          "{https://v:4317 true}",
		env + otlp + "ENDPOINT=v:4317" + otlp + "PROTOCOL=grpc" + otlp + "INSECURE=true": "{http://v:4317 true}",
		env + otlp + "ENDPOINT=v:4318":                                                   "ENDPOINT is ignored",
		knob + "OTEL_SDK_DISABLED=TRUE":                                                  "{{ false} { false}",
		knob + "OTEL_SDK_DISABLED=1":                                                     "metrics false} 0.01 false [OTEL_SDK_DISABLED is ignored",
		knob + "OTEL_TRACES_EXPORTER=none":                                               "{{ false} {http",
		knob + "OTEL_TRACES_EXPORTER=console,otlp OTEL_METRICS_EXPORTER=none":            "traces false} { false} 0.01 false []",
		knob + "OTEL_TRACES_SAMPLER=always_off trace_ratio=1":                            "{{ false} {http",
		knob + "OTEL_TRACES_SAMPLER=always_on trace_ratio=0":                             "} 0 false []",
		knob + "OTEL_TRACES_SAMPLER=always_on":                                           "} 1 true []",
		knob + "OTEL_TRACES_SAMPLER=parentbased_traceidratio OTEL_TRACES_SAMPLER_ARG=.5": "} 0.5 false []",
		knob + "OTEL_TRACES_SAMPLER=traceidratio OTEL_TRACES_SAMPLER_ARG=NaN":            "} 1 true [OTEL_TRACES_SAMPLER_ARG is ignored",
		knob + "OTEL_TRACES_SAMPLER=xray":                                                "} 0.01 false [OTEL_TRACES_SAMPLER is ignored",
	} {
		var src config.Sources
		variables := map[string]string{}
		for pair := range strings.FieldsSeq(given) {
			if name, value, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "OTEL_") {
				variables[name] = value + "\n"
			} else {
				src.Flags = append(src.Flags, config.Flag{Name: "--set", Pair: pair})
			}
		}
		c, err := config.Load(src)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(otelenv.Resolve(c, func(name string) string { return variables[name] })); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}
