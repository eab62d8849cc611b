package memorystore

import (
	"cmp"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// clusterView is the cluster at one moment.
type clusterView struct {
	self     string
	members  []Member
	isAbsent map[string]bool // the nodes whose copies no longer count
	copies   int             // Config.Copies
}

// view returns the cluster as it is now. A host without other nodes is its only member, and has the empty id.
func (s *Store) view() clusterView {
	if s.peers == nil {
		return clusterView{members: []Member{{}}}
	}
	return clusterView{self: s.peers.ID(), members: s.peers.Members(), copies: max(s.cfg.Copies, checkpoint.MinCopies)}
}

// wanted is how many copies a checkpoint has while all members are well.
func (v clusterView) wanted() int {
	return max(min(checkpoint.MinCopies, len(v.members)), min(v.copies, len(staying(v.members))))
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

// live returns the members among ids that aren't down.
func (v clusterView) live(ids []string) []Member {
	return slices.DeleteFunc(v.present(ids), func(m Member) bool { return m.State == Down })
}

// needs reports whether a checkpoint that the holders have should get a copy on m. The rule: a checkpoint is on v.copies
// nodes, machines and zones, as far as so many are up. Any node that can be asked will do for the second copy.
func (v clusterView) needs(holders []Member, m Member) bool {
	switch {
	case m.State == Down || hasNode(holders, m.ID):
		return false
	case len(holders) < checkpoint.MinCopies:
		return true
	case m.State != Up || m.HasDrain:
		return false
	}
	kept := staying(holders)
	return len(kept) < v.copies || v.widens(kept, m, machineOf) || v.widens(kept, m, zoneOf)
}

// widens reports whether the holders are in too few places, and m is in another.
func (v clusterView) widens(holders []Member, m Member, placeOf func(Member) string) bool {
	const enough = 3 // No majority survives the loss of three places, and Record.Nodes is bounded.
	taken, place := places(holders, placeOf), placeOf(m)
	return len(taken) < min(v.copies, enough) && place != "" && !slices.Contains(taken, place)
}

// isEnough reports whether copies on these nodes are as safe as the cluster can make them.
func (v clusterView) isEnough(holders []Member) bool {
	return len(holders) >= checkpoint.MinCopies && !slices.ContainsFunc(v.members, func(m Member) bool { return v.needs(holders, m) })
}

// releasesDrained reports whether the holders have enough copies without the nodes that are drained.
func (v clusterView) releasesDrained(holders []Member) bool {
	kept := staying(holders)
	return len(kept) >= v.wanted() && v.isEnough(kept)
}

// isSettled reports whether repair has nothing to do for a checkpoint on these nodes.
func (v clusterView) isSettled(holders []Member) bool {
	return v.isEnough(holders) && !slices.ContainsFunc(holders, hasDrain)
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

// hasNodeInGrace reports whether a node is down, and its copies still count.
func (v clusterView) hasNodeInGrace() bool {
	return slices.ContainsFunc(v.members, func(m Member) bool { return m.State == Down && !v.isAbsent[m.ID] })
}

// alive counts the members that aren't down.
func (v clusterView) alive() int { return len(v.live(idsOf(v.members))) }

func (v clusterView) isAlive(node string) bool {
	return slices.ContainsFunc(v.members, func(m Member) bool { return m.ID == node && m.State != Down })
}

// staying returns the nodes without a drain.
func staying(nodes []Member) []Member {
	if !slices.ContainsFunc(nodes, hasDrain) {
		return nodes
	}
	return slices.DeleteFunc(slices.Clone(nodes), hasDrain)
}

func hasDrain(m Member) bool { return m.HasDrain }

// places lists the distinct machines or zones that the nodes are known to be in.
func places(nodes []Member, placeOf func(Member) string) (all []string) {
	for _, m := range nodes {
		if place := placeOf(m); place != "" && !slices.Contains(all, place) {
			all = append(all, place)
		}
	}
	return all
}

func machineOf(m Member) string { return cmp.Or(m.Machine, m.ID) }

func zoneOf(m Member) string { return m.Zone }
