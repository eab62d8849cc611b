//go:build !snakepit_nootlp

package telemetry_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	collectorv1 "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
)

// exportSpans lets a worker report copies of a span, and returns the last scope that a collector got.
// The collector answers each request with a warning, and rejects so many of its spans.
func exportSpans(t *testing.T, span object, copies int, rejected int64) (h *telemetry.Hub, last *tracev1.ScopeSpans) {
	t.Helper()
	got := make(chan *tracev1.ScopeSpans, copies)
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request collectorv1.ExportTraceServiceRequest
		body, _ := io.ReadAll(r.Body)
		_ = proto.Unmarshal(body, &request)
		answer, _ := proto.Marshal(&collectorv1.ExportTraceServiceResponse{
			PartialSuccess: &collectorv1.ExportTracePartialSuccess{RejectedSpans: rejected, ErrorMessage: "deprecated\n(99 spans rejected)"},
		})
		w.Header().Set("Content-Type", "application/x-protobuf")
		_, _ = w.Write(answer)
		got <- request.GetResourceSpans()[0].GetScopeSpans()[0]
	}))
	defer collector.Close()
	h = newHub(func(c *telemetry.Config) { c.OTLP.Endpoint = collector.URL })
	span["trace"], span["id"], span["parent"] = strings.Repeat("a", 32), strings.Repeat("b", 16), strings.Repeat("c", 16)
	for range copies {
		send(t, h, "a", "spans", span)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { h.Run(ctx, "n1") })
	for copies > 0 {
		last = <-got
		copies -= len(last.GetSpans())
	}
	return h, last
}

func TestOnlySpansThatACollectorRejectsCountAsDropped(t *testing.T) {
	for _, rejected := range []int64{0, 1} {
		h, _ := exportSpans(t, object{}, 3*tracing.BatchSize, rejected)
		wantLines(t, h, fmt.Sprintf(`telemetry_dropped_total{cause="export"} %d`, 3*rejected))
	}
}

func TestSpanOfALibraryKeepsItsScopeItsListsAndItsErrorType(t *testing.T) {
	_, got := exportSpans(t, object{
		"scope": "httpx", "scope_version": "1.2", "error": "_OTHER", "attributes": object{"error.type": "503", "reasons": []string{"stop"}, "sizes": []int{7}},
	}, tracing.BatchSize, 0)
	text := strings.ReplaceAll(fmt.Sprint(got.GetScope(), got.GetSpans()[0]), " ", "")
	for _, want := range []string{`name:"httpx"version:"1.2"`, "error.type", `"503"`, `values:{string_value:"stop"}`, "values:{int_value:7}", "STATUS_CODE_ERROR"} {
		if strings.Count(text, want) != 1 {
			t.Errorf("want %s once in %s", want, text)
		}
	}
}
