//go:build snakepit_nootlp

package telemetry_test

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestHubWithoutExportersLogsTheTag(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	var log bytes.Buffer
	h := newHub(func(c *telemetry.Config) {
		c.OTLP.Endpoint = "never used"
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Error})
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	h.Run(ctx, "n1")
	if !strings.Contains(log.String(), "snakepit_nootlp") {
		t.Errorf("the log has %q", &log)
	}
}
