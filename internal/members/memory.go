package members

import (
	"fmt"
	"math"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// The kinds of warnings about the sessions' memory.
const (
	memoryMissing = "memory_missing" // sessions without a live copy
	memoryShort   = "memory_short"   // sessions with too few
	copiesMix     = "copies_mix"     // nodes differ in the knob memory_copies
)

// noCensus is the report of a node whose version knows neither zones nor drains, and makes two copies.
const noCensus = "no_census"

// hearCensus adds what another node has counted. wanted is the number of copies that Self wants.
func (c *Cluster) hearCensus(id string, a *Cluster, wanted int) {
	note := func(w Warning) { c.noteReports(id, slices.Concat(a.Warnings, []Warning{w})) }
	switch {
	case wanted == 0 || !a.Lease.Held: // The records of a node without a lease may be outdated.
		return
	case a.Memory.Wanted == 0:
		note(Warning{Kind: noCensus})
	case a.Memory.Wanted != wanted:
		text := fmt.Sprintf("it keeps %d copies of each checkpoint, and %s keeps %d", a.Memory.Wanted, c.label(c.Self), wanted)
		note(Warning{Kind: copiesMix, Text: text, Hint: "give all nodes the same `memory_copies`, and run `snakepit upgrade` on one after the other"})
	}
	c.Memory = c.Memory.Worst(a.Memory)
}

// memoryLosses is how many nodes may be lost so that each checkpoint keeps a copy, and the next one finds room.
func (c *Cluster) memoryLosses() int {
	if c.Memory.Sessions == 0 {
		return math.MaxInt
	}
	stores := countNodes(c.members(), c.takesCopies)
	if slices.ContainsFunc(c.Nodes, func(n Node) bool { return c.report(n, replicated.ReportRepairFails) != nil }) {
		stores = min(stores, c.Memory.Fewest) // Only the nodes that have some checkpoint take it.
	}
	return min(c.spareCopies(), stores-checkpoint.MinCopies)
}

// spareCopies is how many copies each checkpoint can lose.
func (c *Cluster) spareCopies() int {
	if c.Memory.Sessions == 0 {
		return math.MaxInt
	}
	return c.Memory.Fewest - 1 - c.silentHolders()
}

// silentHolders counts the nodes whose copies the census has taken for live, and that don't answer.
func (c *Cluster) silentHolders() int {
	return countNodes(c.Nodes, func(n Node) bool { return n.Copies > 0 && !n.Answers })
}

func (c *Cluster) takesCopies(n Node) bool {
	return n.Answers && n.serves() && c.report(n, replicated.ReportStoreFull) == nil
}

func (c *Cluster) aboutMemory() (all []Warning) {
	m := c.Memory
	if m.Missing > 0 {
		all = append(all, Warning{
			memoryMissing, "", "no node that is up has the memory of " + plural(m.Missing, "session"),
			"start the nodes that are down; if their disks are lost, restore the sessions from a backup, or close them: `snakepit sessions` shows them under TROUBLE",
		})
	}
	if m.Short > 0 {
		all = append(all, Warning{
			memoryShort, "", fmt.Sprintf("the memory of %s has fewer than %d live copies", plural(m.Short, "session"), m.Wanted),
			"take no node away while the others repair the copies; if the number doesn't fall, bring back the nodes that are down, or make room",
		})
	}
	return all
}
