package cluster

import "github.com/snakepit-go/snakepit/internal/fsm"

// Addresses says where the members are, by id, as far as this node knows. Nodes that have
// left aren't among them.
func (n *Node) Addresses() map[string]string {
	all := map[string]string{}
	for _, row := range n.machine.Members() {
		if row.Status != fsm.StatusLeft {
			all[row.ID] = n.addressOf(row)
		}
	}
	return all
}

// API says where clients reach a member. The result is empty for a node that is unknown or has left,
// and for a node that clients don't reach.
func (n *Node) API(id string) string {
	if row := n.machine.Member(id); row != nil && row.Status != fsm.StatusLeft {
		return row.API
	}
	return ""
}

func (n *Node) addressOf(row *fsm.Member) string {
	if n.membership == nil {
		return row.Address
	}
	if known := n.membership.address(row.ID); known != "" {
		return known
	}
	return row.Address
}

// Removed reports whether a node was a member and has left for good, as far as this node
// knows.
func (n *Node) Removed(id string) bool {
	row := n.machine.Member(id)
	return row != nil && row.Status == fsm.StatusLeft
}
