package members

import "slices"

// noContact is the kind of the warning about two nodes that both answer, but not each other.
const noContact = "no_contact"

// noWorkers is the kind of a node's report that one of its pools can't serve.
const noWorkers = "no_workers"

// solePool is the kind of a node's report that no other node has one of its pools, which Text names. That
// may be meant, so it's a part of the summary and no warning.
const solePool = "sole_pool"

// losses is how many of the voters that answer may be lost, whichever they are. The voters that remain
// must have a majority in which all can write and reach each other, and a node must remain to run calls.
func (c *Cluster) losses(v voting) int {
	alive := slices.DeleteFunc(slices.Clone(v.voters), func(n Node) bool {
		mayBeRemoved := n.ID == c.Self && !c.Lease.Held // Its own list of members may be outdated.
		return !n.Answers || n.Status == "down" || n.cannotWrite() || mayBeRemoved
	})
	lost := 0
	for lost < min(v.spare(), c.serving()-1) && c.survivesLoss(alive, lost+1, v.majority()) {
		lost++
	}
	return lost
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

// exceptions names the pools that are lost with a single node, as the end of a summary.
func (c *Cluster) exceptions() string {
	var all []string
	for _, n := range c.members() {
		for _, w := range c.Reports[n.ID] {
			if w.Kind == solePool {
				all = append(all, "only "+n.Label()+" has pool "+w.Text)
			}
		}
	}
	if len(all) == 0 {
		return ""
	}
	return ", but " + list(all, "and")
}

// serving counts the members that answer, and that have workers in all their pools.
func (c *Cluster) serving() (count int) {
	for _, n := range c.members() {
		if n.Answers && n.Status != "down" && !slices.ContainsFunc(c.Reports[n.ID], func(w Warning) bool { return w.Kind == noWorkers }) {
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
			case w.Kind == solePool, w.Kind == idKnobs:
			case w.Kind != Unreachable:
				all = append(all, Warning{w.Kind, from.ID, from.Label() + ": " + w.Text, w.Hint})
			case to.Answers:
				all = append(all, Warning{noContact, from.ID, from.Label() + " can't reach " + to.Label() + " at " + to.Address, "look at the network between them: calls that must pass between them wait, and they need each other when another node is lost"})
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
