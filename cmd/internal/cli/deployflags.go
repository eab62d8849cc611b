package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/output"
)

// checkDeploySet refuses a --set that is meant for the deployed pools, which it wouldn't reach.
func (p *program) checkDeploySet() error {
	const refusal = "--set %s doesn't reach a deployed pool, so nothing was changed: " +
		"write the knob in the folder's snakepit.yaml, or change a running pool with `snakepit pools set`"
	for _, pair := range p.opts.set {
		if name, _, _ := strings.Cut(strings.TrimSpace(pair), "="); strings.HasPrefix(name, "pools.") {
			return output.Usagef(refusal, name)
		}
	}
	c, err := p.settings()
	if err != nil {
		return err
	}
	if knobs := knobsFrom(c, config.FromFlag, config.OfPool); len(knobs) > 0 {
		return output.Usagef(refusal, knobs[0])
	}
	return nil
}

// checkDeployConfig refuses a -c that only describes pools, unless it's the deployed file. A file that also
// has knobs of a host may be there to find the host, and gets a warning.
func (p *program) checkDeployConfig(deployed string) error {
	const advice = "-c only finds the host, and the knobs of pools in %s aren't deployed; " +
		"to deploy a file, put it at the top of the folder and run `snakepit deploy FOLDER/FILE.yaml`"
	file := p.opts.config
	if file == "" || files.Same(file, deployed) {
		return nil
	}
	c, err := p.configuration(file, hostFlags{}) // It may need variables that only the host has.
	switch {
	case err == nil && len(knobsFrom(c, config.FromFile, config.OfPool)) == 0:
		return nil
	case err == nil && len(knobsFrom(c, config.FromFile, config.OfHost)) == 0:
		return output.Usagef("nothing was deployed: "+advice+", or else leave -c out", file)
	}
	_, _ = fmt.Fprintf(p.stderr, "warning: "+advice+"\n", output.Clean(file)) // a failed write can't be reported
	return nil
}

// knobsFrom lists the knobs of a scope that one kind of source has set.
func knobsFrom(c *config.Config, kind config.OriginKind, scope config.Scope) (knobs []string) {
	for _, k := range config.Knobs() {
		inPool := slices.ContainsFunc(c.Pools, func(p config.Pool) bool { return p.Origin(k.Name).Kind == kind })
		if k.Scope == scope && (inPool || c.Origin(k.Name).Kind == kind) {
			knobs = append(knobs, k.Name)
		}
	}
	return knobs
}
