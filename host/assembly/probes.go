package assembly

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
)

// HealthURL returns the address of the listener of the knob health_listen; empty: there is none.
func (h *Host) HealthURL() string { return h.probes.URL() }

// openProbes opens the port of health_listen, and takes its file out of cfg.Inherit. In an upgrade
// the old process answers on that port until it has handed over.
func (s *settings) openProbes(ctx context.Context, cfg *Config) (*probesServer, error) {
	inherited, rest := upgrade.InheritProbes(cfg.Inherit)
	cfg.Inherit = rest
	server, err := listenForProbes(ctx, probesConfig{Address: s.loaded.HealthAddress(), Metrics: s.host.HealthMetrics}, inherited)
	if len(cfg.Inherit) == 0 {
		server.Start()
	}
	return server, err
}

// attachProbes lets the engine answer the health checks.
func (h *Host) attachProbes() {
	if h.probes != nil {
		h.probes.Attach(probesSource{Health: h.health.readiness, Metrics: h.telemetry.Handler(), Started: h.complete})
		h.logger.Info("health checks are served", "url", h.HealthURL())
	}
}
