package calllog

import (
	"cmp"
	"slices"
)

// kindLevels is how many parts kindOf has.
const kindLevels = 5

// kindOf names a record's group at each level. The reason comes first, so that a flood of made-up names of tools
// competes only with other calls of unknown tools.
func kindOf(r *record, level int) [2]string {
	return [kindLevels][2]string{
		{r.GetReason()}, {r.GetPool(), r.GetTool()}, {r.GetIdentity()}, {r.GetQueueName()}, {r.GetException()},
	}[level]
}

// shareRoom divides records into those that fit into room and the others. At each level of kindOf the groups get equal
// shares, and what a small group leaves goes to the others. A group keeps its newest records. The input isn't changed.
func shareRoom(all []*record, room int, sizeOf func(*record) int) (kept, dropped []*record) {
	claims := make([]claim, len(all))
	for i, r := range all {
		claims[i] = claim{record: r, size: sizeOf(r)}
	}
	slices.SortFunc(claims, func(a, b claim) int { return newestFirst(a.record, b.record) })
	for _, c := range inTurns(claims, 0) {
		room -= c.size
		if room >= 0 {
			kept = append(kept, c.record)
		} else {
			dropped = append(dropped, c.record)
		}
	}
	return kept, dropped
}

// claim is a record's request for room.
type claim struct {
	record *record
	size   int
	ahead  int // the room that its group takes before it
}

// inTurns orders claims, which come newest first, as fair queueing does: by the room that their group has had already.
func inTurns(claims []claim, level int) []claim {
	if level == kindLevels || len(claims) < 2 {
		return claims
	}
	groups := map[[2]string][]claim{}
	for _, c := range claims {
		kind := kindOf(c.record, level)
		groups[kind] = append(groups[kind], c)
	}
	if len(groups) == 1 {
		return inTurns(claims, level+1)
	}
	ordered := claims[:0]
	for _, group := range groups {
		ahead := 0
		for _, c := range inTurns(group, level+1) {
			c.ahead = ahead
			ahead += c.size
			ordered = append(ordered, c)
		}
	}
	slices.SortFunc(ordered, func(a, b claim) int { return cmp.Or(cmp.Compare(a.ahead, b.ahead), newestFirst(a.record, b.record)) })
	return ordered
}
