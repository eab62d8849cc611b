// This file goes into the assembly, which may import the doors.
package assembly

import (
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/internal/doors/httpapi"
	"github.com/snakepit-go/snakepit/host/internal/doors/page"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
)

// DescribeDoors describes the routes and the metrics.
func DescribeDoors(d map[string]string) {
	for _, r := range slices.Concat(httpapi.API{}.Routes(), new(page.Page).Routes(), new(web.Server).Routes(), web.Monitoring(nil, nil)) {
		text := "for the role " + string(r.Role)
		if r.OpenOnLoopback {
			text += ", and open on loopback"
		}
		d["route "+r.Pattern] = text
	}
	// The assembly adds this route itself. Like the others, it's dropped if the running host lacks it.
	d["route POST /mcp"] = "MCP"
	for _, group := range telemetry.Catalogue() {
		for _, m := range group.Metrics {
			d["metric "+m.Name] = strings.TrimSpace("a " + string(m.Type) + " " + m.Unit)
			for _, label := range m.Labels {
				d["metric "+m.Name+" "+label] = "a label"
			}
		}
	}
}
