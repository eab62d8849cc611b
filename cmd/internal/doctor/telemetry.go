package doctor

import (
	"cmp"
	"os"

	"github.com/snakepit-go/snakepit/internal/otelenv"
)

// telemetry says what OpenTelemetry's variables do to a host that is started from this shell.
func (d Doctor) telemetry() {
	if d.Config.OTLPEndpoint == "" {
		if name := otelenv.EndpointVariable(os.Getenv); name != "" {
			d.report(Warning, "telemetry", name+" is set, but the host sends nothing there", "`otlp_endpoint: env` lets the host use that variable")
		}
		return
	}
	export := otelenv.Resolve(d.Config, os.Getenv)
	for _, warning := range export.Warnings {
		d.report(Warning, "telemetry", warning, "`snakepit manual telemetry` lists the variables")
	}
	d.okf("telemetry", "traces: %s; metrics: %s", cmp.Or(export.Traces.URL, "not sent"), cmp.Or(export.Metrics.URL, "not sent"))
}
