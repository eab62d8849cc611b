//go:build snakepit_nootlp

package assembly

import (
	"fmt"
	"strings"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const noOTLP = "this program was built with the tag snakepit_nootlp, which leaves the export over OTLP out"

// checkOTLP refuses the knobs that ask for an export, and warns of the exporters' variables.
func (s *settings) checkOTLP() error {
	s.warnOfOTLPVariables()
	var named []string
	for _, knob := range knobsThatNeedOTLP(s.host) {
		named = append(named, fmt.Sprintf("%s (%s)", knob, s.loaded.Origin(knob)))
	}
	if len(named) == 0 {
		return nil
	}
	e := errdefs.New(errdefs.InvalidConfig, "%s can't be used: %s", strings.Join(named, ", "), noOTLP)
	e.Hint = "build the program without that tag, or don't set these knobs; /metrics works without OTLP"
	return e
}

// knobsThatNeedOTLP lists the knobs of the export that are set. A knob at its default isn't among
// them, because a file may spell out every default. Nor is a knob that turns an export off.
func knobsThatNeedOTLP(k config.Settings) (knobs []string) {
	defaults := config.Defaults()
	if k.OTLPEndpoint != "" {
		knobs = append(knobs, "otlp_endpoint")
	}
	if k.OTLPProtocol != defaults.OTLPProtocol {
		knobs = append(knobs, "otlp_protocol")
	}
	if k.OTLPInterval != defaults.OTLPInterval && k.OTLPInterval != 0 {
		knobs = append(knobs, "otlp_interval")
	}
	if k.TraceRatio != defaults.TraceRatio && k.TraceRatio != 0 {
		knobs = append(knobs, "trace_ratio")
	}
	return knobs
}

// warnOfOTLPVariables adds a warning for each variable OTEL_EXPORTER_OTLP_* of Config.Environ. They
// aren't errors: they start no export in any build, and may be meant for the adapters' own exporters.
// A warning never has the value, which may be a credential.
func (s *settings) warnOfOTLPVariables() {
	for _, pair := range s.src.Environ {
		name, value, _ := strings.Cut(pair, "=")
		if strings.HasPrefix(name, "OTEL_EXPORTER_OTLP_") && value != "" {
			s.loaded.Warnings = append(s.loaded.Warnings, config.Warning{Key: name, Text: "the host ignores it: " + noOTLP})
		}
	}
}
