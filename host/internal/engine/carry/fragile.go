package carry

import (
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// maxKeptResult is the size of the largest result that a worker keeps after sending it.
const maxKeptResult = 1 << 20

// FragileTools lists the tools whose calls could fail in the instant in which the workers change hosts.
// Such a tool has needed its host, or has given a result that would be lost on its way. An upgrade
// waits for their calls.
func (c *Carrier) FragileTools() (all []string) {
	for tool := range c.fragile.Range {
		name, _ := tool.(string)
		all = append(all, name)
	}
	return all
}

// AddFragileTools adds to that list, as for the tools that the last process has listed.
func (c *Carrier) AddFragileTools(tools ...string) {
	for _, tool := range tools {
		c.fragile.LoadOrStore(tool, nil)
	}
}

// learnFrom notes whether a call's result shows its tool to be fragile.
func (c *Call) learnFrom(result driver.Message) {
	leg, isOwn := c.Leg().(ownLeg)
	isFragile := len(result.Payload) > maxKeptResult || (isOwn && leg.NeedsHost())
	if tool := calls.MeantTool(&c.req); isFragile && tool != "" {
		c.carrier.AddFragileTools(tool)
	}
}

func (c *Call) isFragile() bool {
	_, found := c.carrier.fragile.Load(calls.MeantTool(&c.req))
	return found
}
