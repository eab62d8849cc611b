package tracing_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/tracing"
)

func TestTracerThatIgnoresParentsDecidesByTheTraceID(t *testing.T) {
	tracer := tracing.NewTracer(0.5)
	tracer.IgnoresParents = true
	for digit, want := range map[string]bool{"1": true, "f": false} {
		for _, flags := range []string{"00", "01"} {
			parent := "00-" + strings.Repeat(digit, 32) + "-" + strings.Repeat("b", 16) + "-" + flags
			if span := tracer.Start(t.Context(), map[string]string{"traceparent": parent}, "add", true); (span != nil) != want {
				t.Errorf("%s: %v", parent, span)
			}
		}
	}
}
