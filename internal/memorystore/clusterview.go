package memorystore

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// clusterView is the cluster at one moment.
type clusterView struct {
	self     string
	members  []Member
	isAbsent map[string]bool // the nodes whose copies no longer count
}

// present returns the members among ids whose copies count.
func (v clusterView) present(ids []string) []Member {
	var all []Member
	for _, m := range v.members {
		if slices.Contains(ids, m.ID) && !v.isAbsent[m.ID] {
			all = append(all, m)
		}
	}
	return all
}

// isEnough reports whether copies on these nodes are as safe as the cluster can make them: they're
// two, and on two machines unless no other machine is up.
func (v clusterView) isEnough(holders []Member) bool {
	if len(holders) < 2 {
		return false
	}
	isElsewhere := func(m Member) bool { return !hasMachine(holders[:1], m.Machine) }
	isSpare := func(m Member) bool { return m.State == Up && isElsewhere(m) }
	return slices.ContainsFunc(holders, isElsewhere) || !slices.ContainsFunc(v.members, isSpare)
}

// repairs reports whether this node looks after the copies of a row. That is the first of these that isn't
// down: the row's owner, the nodes of its record, all members.
func (v clusterView) repairs(row *checkpoint.Row) bool {
	if v.isAlive(row.Owner) {
		return row.Owner == v.self
	}
	if i := slices.IndexFunc(row.Nodes, v.isAlive); i >= 0 {
		return row.Nodes[i] == v.self
	}
	i := slices.IndexFunc(v.members, func(m Member) bool { return m.State != Down })
	return i >= 0 && v.members[i].ID == v.self
}

func (v clusterView) isAlive(node string) bool {
	return slices.ContainsFunc(v.members, func(m Member) bool { return m.ID == node && m.State != Down })
}
