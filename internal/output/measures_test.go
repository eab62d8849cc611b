package output_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/output"
)

func TestSpansHaveAUnit(t *testing.T) {
	t.Parallel()
	for s, want := range map[float64]string{
		0: "0s", 12e-6: "12µs", 1.25e-3: "1.2ms", 0.0423: "42ms", 1.26: "1.3s", 61: "61s", 600: "10m", 3 * 3600: "3h", 72 * 3600: "3d",
	} {
		if got := output.Span(s); got != want {
			t.Errorf("%g: %s, want %s", s, got, want)
		}
	}
}
