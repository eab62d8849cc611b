package members

// Hear adds the answers of other nodes, by their ids. A node without an entry hasn't answered.
func (c *Cluster) Hear(answers map[string]*Cluster) {
	leads := c.Leader == c.Self
	term := c.Term
	wanted := c.Memory.Wanted
	c.noteReports(c.Self, c.Warnings)
	for i := range c.Nodes {
		n := &c.Nodes[i]
		a := answers[n.ID]
		if n.ID == c.Self {
			n.Answers = true
			n.Applied = c.Applied
			n.LeaseHeld = c.Lease.Held
			continue
		}
		n.Answers = a != nil
		if a == nil {
			n.LeaseHeld = false
			continue
		}
		applyAnswer(n, a)
		c.noteReports(n.ID, a.Warnings)
		c.hearCensus(n.ID, a, wanted)
		switch {
		case a.Leader == n.ID && (a.Term > term || !leads):
			c.Leader = n.ID
			term = a.Term
			leads = true
		case c.Leader == n.ID && a.Leader != n.ID:
			c.Leader = "" // the node says that it doesn't lead any more
		}
	}
	c.applyLeaderAnswer(answers[c.Leader])
}

// applyAnswer takes what a node says about itself.
func applyAnswer(n *Node, a *Cluster) {
	own, _ := a.Node(n.ID)
	n.Applied = a.Applied
	n.LeaseHeld = a.Lease.Held
	n.Version = own.Version
	n.Disk = own.Disk
	n.Timing = own.Timing
	n.Rules = own.Rules
}

// applyLeaderAnswer takes what only the leader knows. a is nil if Self leads, or the
// leader hasn't answered.
func (c *Cluster) applyLeaderAnswer(a *Cluster) {
	for i := range c.Nodes {
		n := &c.Nodes[i]
		n.Leader = n.ID == c.Leader && c.Leader != ""
		if a == nil {
			continue
		}
		if told, known := a.Node(n.ID); known && told.Renewed != nil {
			n.Renewed = told.Renewed
		}
	}
}
