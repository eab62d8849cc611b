package members

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// noContact is the kind of the warning about two nodes that both answer, but not each other.
const noContact = "no_contact"

// noWorkers is the kind of a node's report that one of its pools can't serve.
const noWorkers = "no_workers"

// solePool is the kind of a node's report that no other node has one of its pools, which Text names. That
// may be meant, so it's a part of the summary and no warning.
const solePool = "sole_pool"

// losses is how many of the voters that answer may be lost, whichever they are. The voters that remain
// must have a majority in which all can write and reach each other, a node must remain to run calls, and each
// checkpoint must keep a copy.
func (c *Cluster) losses(v voting) int {
	alive := c.soundVoters(v)
	lost := 0
	for lost < min(v.spare(), c.serving()-1, c.memoryLosses()) && c.survivesLoss(alive, lost+1, v.majority()) {
		lost++
	}
	return lost
}

// soundVoters are the voters that answer, and can write.
func (c *Cluster) soundVoters(v voting) []Node {
	return slices.DeleteFunc(slices.Clone(v.voters), func(n Node) bool {
		mayBeRemoved := n.ID == c.Self && !c.Lease.Held // Its own list of members may be outdated.
		return !n.Answers || n.Status == "down" || n.cannotWrite() || mayBeRemoved
	})
}

// worksWithout reports whether a connected majority remains when some nodes are gone, and the nodes that sessions need.
func (c *Cluster) worksWithout(v voting, isGone func(Node) bool) bool {
	rest := slices.DeleteFunc(c.members(), isGone)
	hasStores := c.Memory.Sessions == 0 || countNodes(rest, c.takesCopies) >= checkpoint.MinCopies
	return hasStores && slices.ContainsFunc(rest, c.takesSessions) && c.hasConnected(slices.DeleteFunc(c.soundVoters(v), isGone), v.majority())
}

// survivesLoss reports whether a connected majority remains after any lost of the nodes are gone.
func (c *Cluster) survivesLoss(alive []Node, lost, majority int) bool {
	if lost == 0 {
		return c.hasConnected(alive, majority)
	}
	for i := range alive {
		if !c.survivesLoss(slices.Concat(alive[:i], alive[i+1:]), lost-1, majority) {
			return false
		}
	}
	return true
}

// exceptions names the pools and the changes that are lost with a single node, as the end of a summary.
func (c *Cluster) exceptions() string {
	var all []string
	for _, n := range c.members() {
		for _, w := range c.Reports[n.ID] {
			if w.Kind == solePool {
				all = append(all, "only "+n.Label()+" has pool "+w.Text)
			}
		}
	}
	if c.Memory.Unsaved > 0 {
		all = append(all, "no checkpoint has the last calls of "+plural(c.Memory.Unsaved, "session"))
	}
	if len(all) == 0 {
		return ""
	}
	return ", but " + list(all, "and")
}

// serving counts the members that take sessions.
func (c *Cluster) serving() int { return countNodes(c.members(), c.takesSessions) }

// takesSessions reports whether a node answers, isn't drained, and has workers in all its pools.
func (c *Cluster) takesSessions(n Node) bool {
	return n.Answers && n.Status != "down" && n.Drain == "" && c.report(n, noWorkers) == nil
}

// report finds a node's first report of a kind, or returns nil.
func (c *Cluster) report(n Node, kind string) *Warning {
	reports := c.Reports[n.ID]
	if i := slices.IndexFunc(reports, func(w Warning) bool { return w.Kind == kind }); i >= 0 {
		return &reports[i]
	}
	return nil
}

func countNodes(nodes []Node, counts func(Node) bool) (count int) {
	for _, n := range nodes {
		if counts(n) {
			count++
		}
	}
	return count
}

// hasConnected reports whether size of the nodes all reach each other.
func (c *Cluster) hasConnected(among []Node, size int) bool {
	if size == 0 {
		return true
	}
	for i, first := range among {
		rest := slices.DeleteFunc(slices.Clone(among[i+1:]), func(n Node) bool { return c.misses(first, n) || c.misses(n, first) })
		if c.hasConnected(rest, size-1) {
			return true
		}
	}
	return false
}

// misses reports whether the node from has said that it can't reach the node to.
func (c *Cluster) misses(from, to Node) bool {
	return slices.ContainsFunc(c.Reports[from.ID], func(w Warning) bool { return w.Kind == Unreachable && w.Node == to.ID })
}

// aboutReports lists what single nodes have found. A node that doesn't answer Self either has a warning
// of its own.
func (c *Cluster) aboutReports() []Warning {
	var all []Warning
	for _, from := range c.members() {
		for _, w := range c.Reports[from.ID] {
			to, _ := c.Node(w.Node)
			switch {
			case w.Kind == solePool, w.Kind == idKnobs, w.Kind == noCensus, w.Kind == replicated.ReportDrainBlocked, w.Kind == replicated.ReportDrainWaits:
			case w.Kind == "backup": // All nodes report the same record of the registry.
				if !slices.ContainsFunc(all, func(told Warning) bool { return told.Kind == w.Kind }) {
					all = append(all, Warning{w.Kind, "", w.Text, w.Hint})
				}
			case w.Kind != Unreachable:
				all = append(all, Warning{w.Kind, from.ID, from.Label() + ": " + w.Text, w.Hint})
			case to.Answers:
				all = append(all, Warning{noContact, from.ID, from.Label() + " can't reach " + to.Label() + " at " + to.Address, "look at the network between them: calls that must pass between them fail, and they need each other when another node is lost"})
			}
		}
	}
	return all
}

// noteReports keeps the warnings that a node has sent with its view of the cluster.
func (c *Cluster) noteReports(id string, reports []Warning) {
	if len(reports) == 0 {
		return
	}
	if c.Reports == nil {
		c.Reports = map[string][]Warning{}
	}
	c.Reports[id] = reports
}
