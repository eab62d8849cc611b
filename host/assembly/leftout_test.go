//go:build unix && snakepit_nomcp && snakepit_nootlp

package assembly_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func wantRefusal(t *testing.T, err error, knob, tag string) {
	t.Helper()
	if errdefs.ReasonOf(err) != errdefs.InvalidConfig {
		t.Fatalf("%s: %v, want invalid_config", knob, err)
	}
	if message := errdefs.Of(err).Message; !strings.Contains(message, knob) || !strings.Contains(message, tag) {
		t.Errorf("%q doesn't name %s and %s", message, knob, tag)
	}
}

func TestKnobThatNeedsWhatWasLeftOutIsRefusedWithTheTag(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	for set, tag := range map[string]string{
		"mcp_tools=add": "snakepit_nomcp", "otlp_endpoint=http://localhost:4318": "snakepit_nootlp",
		"otlp_protocol=grpc": "snakepit_nootlp", "otlp_interval=1s": "snakepit_nootlp", "trace_ratio=1": "snakepit_nootlp",
	} {
		knob, value, _ := strings.Cut(set, "=")
		_, err := assembly.Start(t.Context(), config(t, set))
		wantRefusal(t, err, knob, tag)
		cfg := config(t)
		cfg.Environ = []string{"SNAKEPIT_" + strings.ToUpper(knob) + "=" + value}
		wantRefusal(t, assembly.Check(cfg), knob, tag)
	}
}

func TestKnobThatAsksForNothingThatWasLeftOutIsAccepted(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	for _, set := range []string{"mcp_tools=", "otlp_endpoint=", "otlp_protocol=http", "otlp_interval=15s", "otlp_interval=off", "trace_ratio=0.01", "trace_ratio=0"} {
		if err := assembly.Check(config(t, set)); err != nil {
			t.Errorf("%s: %v", set, err)
		}
	}
}

func TestReloadRefusesWhatWasLeftOutAndWarnsOfItsVariables(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	const plain = "adapter: adapter.py:Tools\npool_size: 1\n"
	f := newConfigFile(t)
	f.write(t, plain)
	sp := start(t, assembly.Config{File: f.path, Environ: []string{"OTEL_EXPORTER_OTLP_HEADERS=key=opensesame"}})

	f.write(t, plain+"queue_size: 7\notlp_endpoint: http://localhost:4318\n")
	_, err := sp.ReloadConfig(t.Context())
	wantRefusal(t, err, "otlp_endpoint", "snakepit_nootlp")

	f.write(t, plain)
	got, err := sp.ReloadConfig(t.Context())
	if err != nil || len(got.Changes) > 0 || len(got.Warnings) != 1 {
		t.Fatalf("%+v, %v; want no change and one warning", got, err)
	}
	warning := got.Warnings[0].String()
	if !strings.Contains(warning, "OTEL_EXPORTER_OTLP_HEADERS") || !strings.Contains(warning, "snakepit_nootlp") || strings.Contains(warning, "opensesame") {
		t.Errorf("%q must name the variable and the tag, and not the value", warning)
	}
}

func TestRouteOfMCPNamesTheTagAndOtherRoutesServe(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	h, tokens := listening(t)
	post := func(path string) (status int, body string) {
		r, err := http.NewRequest(http.MethodPost, h.URL()+path, strings.NewReader(`{"a": 1}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Close = true
		r.Header = http.Header{"Authorization": {"Bearer " + tokens["call"]}, "Content-Type": {"application/json"}}
		got, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer got.Body.Close()
		text, _ := io.ReadAll(got.Body)
		return got.StatusCode, string(text)
	}
	if status, body := post("/mcp"); status != http.StatusNotImplemented || !strings.Contains(body, "snakepit_nomcp") {
		t.Errorf("/mcp: %d, %s", status, body)
	}
	if status, body := post("/v1/tools/add"); status != http.StatusOK {
		t.Errorf("a tool: %d, %s", status, body)
	}
}
