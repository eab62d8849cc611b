//go:build snakepit_nootlp

package telemetry

import "context"

// export says that this program has no exporters. host/assembly refuses an endpoint earlier, so this
// reaches only a program that makes its own Hub.
func (h *Hub) export(context.Context, <-chan struct{}, string) {
	h.cfg.Logger.Error("nothing is sent to the collector: this program was built with the tag snakepit_nootlp", "otlp_endpoint", h.cfg.OTLP.Endpoint)
}
