package members

import "github.com/snakepit-go/snakepit/internal/replicated"

// judgeDrain says how far a node's drain has come, and what that means for the operator.
func (c *Cluster) judgeDrain(n Node, v voting) (replicated.Drain, Warning) {
	if n.Drain == "" || !n.Member {
		return "", Warning{}
	}
	rivals := Cluster{Nodes: c.members()} // The command prefers a member to a namesake that has left.
	undo := "`snakepit cluster drain --undo " + rivals.Reference(n) + "`"
	if obstacle := c.drainObstacle(n, v); obstacle != "" {
		return replicated.DrainBlocked, Warning{Draining, n.ID, n.Label() + " must stay on: " + obstacle, "the drain goes on once that is mended; " + undo + " calls it off"}
	}
	if left := c.leftOn(n); len(left) > 0 {
		return replicated.DrainMoving, Warning{Draining, n.ID, n.Label() + " drains, and waits for " + list(left, "and"), "leave it on until it's drained; " + undo + " calls the drain off"}
	}
	return replicated.DrainDone, Warning{Draining, n.ID, n.Label() + " is drained, and may be switched off", "when it's to serve again: " + undo}
}

// drainObstacle says what keeps a drain from ending by itself; empty: nothing.
func (c *Cluster) drainObstacle(n Node, v voting) string {
	if !c.hasLeader() || !c.worksWithout(v, func(other Node) bool { return other.Drain != "" }) {
		return "too few voters or working nodes would be left"
	}
	if w := c.report(n, solePool); w != nil {
		return "no other node has pool " + w.Text
	}
	if w := c.report(n, replicated.ReportDrainBlocked); w != nil && n.Sessions > 0 {
		return w.Text
	}
	if (!n.Answers || !n.serves()) && c.Memory.Missing > 0 { // The census leaves out the copies of a node that is down.
		return "it's down, and may have the last copy of a session's memory"
	}
	for _, other := range c.members() {
		if c.report(other, noCensus) != nil {
			return other.Label() + " runs a version without drains"
		}
		if w := c.report(other, replicated.ReportRepairFails); w != nil && n.Copies > 0 {
			return w.Text
		}
	}
	if n.Copies > 0 && countNodes(c.members(), func(other Node) bool { return other.Drain == "" && c.takesCopies(other) }) < c.Memory.Wanted {
		return "too few other nodes can take its copies"
	}
	return ""
}

// leftOn lists what a node that drains has yet to give up.
func (c *Cluster) leftOn(n Node) (left []string) {
	if n.Sessions > 0 {
		left = append(left, plural(int(n.Sessions), "session")) //nolint:gosec // max_sessions bounds it
	}
	if n.Copies > 0 {
		left = append(left, "its copies of "+plural(n.Copies, "checkpoint"))
	}
	if w := c.report(n, replicated.ReportDrainWaits); w != nil {
		left = append(left, w.Text)
	}
	if !n.Answers && n.serves() { // Only the node knows of its jobs and its pools.
		left = append(left, "its answer")
	}
	if n.Leader {
		left = append(left, "a new leader")
	}
	if len(left) == 0 && (n.Status == "up" || n.Status == "pausing") {
		left = append(left, "its next lease")
	}
	if len(left) == 0 && n.Answers && c.spareCopies() < 1 && c.Memory.Short > 0 {
		left = append(left, "the repair of copies")
	}
	return left
}
