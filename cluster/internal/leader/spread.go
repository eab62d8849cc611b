package leader

import (
	"math"
	"slices"
)

// risk rates a member as a voter beside the others: it's the number of votes that would be lost together with its own.
// The nodes without a zone count as one zone. A drained node is the worst voter.
func risk(m memberState, voters []memberState) (votes int) {
	if m.drained {
		return math.MaxInt
	}
	for _, other := range voters {
		if other.id != m.id && other.zone == m.zone && !other.drained {
			votes++
		}
	}
	return votes
}

// spread passes one vote to a member with a lower risk. It changes nothing while a voter that should run doesn't.
func spread(voters, spare []memberState) []voteChange {
	if slices.ContainsFunc(voters, func(s memberState) bool { return !s.ready && !s.drained }) {
		return nil
	}
	for i, from := range voters {
		others := slices.Concat(voters[:i], voters[i+1:])
		for _, to := range spare {
			if !from.leader && !to.stopping && risk(to, others) < risk(from, others) {
				return []voteChange{{to.id, true}, {from.id, false}}
			}
		}
	}
	return nil
}
