package config_test

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestEachHeaderForACollectorIsASecret(t *testing.T) {
	t.Parallel()
	got := new(config.Config).Secrets([]string{"OTEL_EXPORTER_OTLP_TRACES_HEADERS=team=abc=, Authorization=Bearer%20xyz"})
	for _, want := range []string{"abc=", "Bearer%20xyz", "Bearer xyz", "xyz"} {
		if !slices.Contains(got, want) {
			t.Errorf("%q isn't among %q", want, got)
		}
	}
}
