package members

import (
	"cmp"
	"slices"
	"strings"
)

// maxLag is how many commands a voter may be behind without a warning.
const maxLag = 1024

// Judge sets State, Summary, Advice, Warnings, what the cluster survives and how far its drains have come, and sorts
// the nodes.
func (c *Cluster) Judge() {
	slices.SortFunc(c.Nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a.Label(), b.Label()), strings.Compare(a.ID, b.ID))
	})
	v := c.voting()
	c.Survives, c.SurvivesZone = 0, false
	if c.hasLeader() {
		c.Survives, c.SurvivesZone = c.losses(v), len(c.zones()) > 0 && c.zoneRisk(v) == ""
	}
	for i, n := range c.Nodes {
		c.Nodes[i].Drain, _ = c.judgeDrain(n, v)
	}
	c.Warnings = c.warnings(v)
	switch {
	case v.answering < v.majority():
		c.State = NoQuorum
		c.Summary = "NO QUORUM: " + c.failureSummary(v)
		c.Advice = c.recoveryAdvice(v)
		// Advice already says what these warnings would say.
		c.Warnings = slices.DeleteFunc(c.Warnings, func(w Warning) bool { return w.Kind == NoSpare || v.lost(w.Node) })
	case v.spare() < 0 && !c.grantsLeases():
		c.State = NoQuorum
		c.Summary = "NO QUORUM: " + c.unwritableSummary(v)
		c.Advice = unwritableAdvice(v)
		c.Warnings = slices.DeleteFunc(c.Warnings, func(w Warning) bool { return w.Kind == NoSpare })
	case !c.hasLeader():
		c.State = NoLeader
		c.Summary = "NO LEADER: " + c.failureSummary(v)
		c.Advice = "look again in two seconds; if it stays so, look at the network between them"
	case len(c.Warnings) > 0:
		c.State = Degraded
		c.Summary = c.workingSummary(v)
	default:
		c.State = OK
		c.Summary = c.workingSummary(v)
	}
	c.Warnings = append(c.Warnings, c.aboutIDs()...) // these warnings don't make the cluster Degraded
}

// rank sorts nodes that have left last.
func rank(n Node) int {
	if n.Member {
		return 0
	}
	return 1
}

// voting are the voters, and how many of them answer.
type voting struct {
	voters     []Node
	answering  int
	unwritable []string // the labels of those that answer, and whose disks are full or hang
}

func (v voting) majority() int { return len(v.voters)/2 + 1 }

// spare is how many of the voters that answer and can write the cluster can lose.
func (v voting) spare() int { return v.answering - len(v.unwritable) - v.majority() }

// lost reports whether a node is a voter that doesn't answer.
func (v voting) lost(id string) bool {
	return slices.ContainsFunc(v.voters, func(n Node) bool { return n.ID == id && !n.Answers })
}

func (c *Cluster) voting() voting {
	var v voting
	for _, n := range c.Nodes {
		if !n.Member || !n.Voter {
			continue
		}
		v.voters = append(v.voters, n)
		if n.Answers {
			v.answering++
		}
		if n.cannotWrite() {
			v.unwritable = append(v.unwritable, n.Label())
		}
	}
	return v
}

// hasLeader reports whether the leader is known and answers.
func (c *Cluster) hasLeader() bool {
	leader, known := c.Node(c.Leader)
	return known && leader.Answers
}

// grantsLeases reports whether the leader has a majority. A full disk takes entries while the log's
// reserve lasts, and a leader whose disk hangs doesn't notice that it's deposed.
func (c *Cluster) grantsLeases() bool {
	leader, _ := c.Node(c.Leader)
	return leader.Answers && leader.LeaseHeld
}

// members are the nodes that haven't left.
func (c *Cluster) members() []Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return !n.Member })
}

// label is the label of the node with an id.
func (c *Cluster) label(id string) string {
	if n, ok := c.Node(id); ok {
		return n.Label()
	}
	return id
}
