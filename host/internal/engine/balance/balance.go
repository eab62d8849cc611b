package balance

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Balance is a plan that spreads the sessions of each pool evenly: afterwards no node has
// more than one session above another, as far as that is possible.
type Balance struct {
	Shifts  []Shift // in the order in which they begin
	Kept    []Kept
	LeftOut []LeftOut
}

// Shift is the move of one session.
type Shift struct {
	Session  driver.SessionID
	Pool     string
	From, To driver.Owner
}

// Kept is the number of sessions that a node keeps above its share of a pool's sessions.
type Kept struct {
	Pool     string
	Node     string
	Sessions int
	NoRoom   bool // no other node has room for them; false: they are local sessions, which never move
}

// LeftOut is a node that takes no part in the plan.
type LeftOut struct {
	Node string
	Why  string
}

// Of plans the fewest moves that spread the sessions of a pool evenly over those nodes that
// have the pool. An empty name stands for every pool. Of moves sessions from the node with
// the most to the node with the fewest, one at a time, as long as that makes them more
// even.
func Of(records []driver.Session, pool string, nodes []NodeRoom) Balance {
	pools := map[string]bool{}
	for _, n := range nodes {
		for name := range n.Pools {
			if pool == "" || pool == name {
				pools[name] = true
			}
		}
	}
	by := map[string][]driver.Session{}
	for _, r := range records {
		by[r.Pool] = append(by[r.Pool], r)
	}
	var b Balance
	taken := map[driver.Owner]uint32{} // room that the plan has used; all pools of a node share it
	for _, name := range slices.Sorted(maps.Keys(pools)) {
		newNodeLoads(name, nodes, by[name], taken).level(&b)
	}
	return b
}

// nodeLoads are the nodes that have a pool, with the pool's sessions on each.
type nodeLoads struct {
	pool  string
	loads []*nodeLoad
	taken map[driver.Owner]uint32
}

// nodeLoad is the pool's sessions on one node.
type nodeLoad struct {
	owner   driver.Owner
	room    uint32
	count   int
	movable []driver.Session
}

// newNodeLoads assigns a pool's sessions to the nodes that own them.
func newNodeLoads(pool string, nodes []NodeRoom, records []driver.Session, taken map[driver.Owner]uint32) *nodeLoads {
	l := &nodeLoads{pool: pool, taken: taken}
	by := map[driver.Owner]*nodeLoad{}
	for _, n := range nodes {
		if room, has := n.Pools[pool]; has {
			by[n.Owner] = &nodeLoad{owner: n.Owner, room: room}
			l.loads = append(l.loads, by[n.Owner])
		}
	}
	for _, r := range records {
		load := by[r.Owner]
		if load == nil {
			continue // its node takes no part
		}
		load.count++
		if !r.Local() {
			load.movable = append(load.movable, r)
		}
	}
	slices.SortFunc(l.loads, func(a, b *nodeLoad) int { return strings.Compare(a.owner.Node, b.owner.Node) })
	for _, load := range l.loads { // sessions without a home move first: no worker holds anything of them
		slices.SortStableFunc(load.movable, func(a, b driver.Session) int { return cmp.Compare(len(a.Home), len(b.Home)) })
	}
	return l
}

// level plans moves until the difference between the fullest and the emptiest node is at
// most one, or no session can move.
func (l *nodeLoads) level(b *Balance) {
	for {
		from := l.heaviest(func(load *nodeLoad) (int, bool) { return load.count, len(load.movable) > 0 })
		to := l.heaviest(func(load *nodeLoad) (int, bool) { return -load.count, load.room > l.taken[load.owner] })
		if from == nil || to == nil || from.count-to.count < 2 {
			break
		}
		moved := from.movable[0]
		from.movable = from.movable[1:]
		from.count--
		to.count++
		l.taken[to.owner]++
		b.Shifts = append(b.Shifts, Shift{Session: moved.ID, Pool: l.pool, From: from.owner, To: to.owner})
	}
	b.Kept = append(b.Kept, l.kept()...)
}

// heaviest returns the first of the nodes with the greatest weight, among the nodes for which weigh returns
// counts. It returns nil if no node counts.
func (l *nodeLoads) heaviest(weigh func(*nodeLoad) (weight int, counts bool)) (best *nodeLoad) {
	most := 0
	for _, load := range l.loads {
		if w, counts := weigh(load); counts && (best == nil || w > most) {
			best, most = load, w
		}
	}
	return best
}

// kept lists the nodes that have more than their share after all planned moves.
func (l *nodeLoads) kept() (all []Kept) {
	if len(l.loads) == 0 {
		return nil
	}
	total := 0
	for _, load := range l.loads {
		total += load.count
	}
	share := (total + len(l.loads) - 1) / len(l.loads)
	for _, load := range l.loads {
		if load.count > share {
			all = append(all, Kept{Pool: l.pool, Node: load.owner.Node, Sessions: load.count - share, NoRoom: len(load.movable) > 0})
		}
	}
	return all
}

// NodeRoom is the room for further sessions that a node has reported.
type NodeRoom struct {
	driver.Owner

	Pools map[string]uint32 // the result of Host.Room: further sessions for each pool
}

// Takes fails unless the node can take the session.
func (n NodeRoom) Takes(s driver.Session) error {
	room, has := n.Pools[s.Pool]
	switch {
	case s.Local():
		return driver.SessionNeverMoves()
	case !has:
		return errdefs.New(errdefs.PoolNotFound, "node %q has no pool %s", n.Node, names.Cut(s.Pool))
	case room == 0:
		e := errdefs.New(errdefs.SessionQuota, "node %q has no room for a session of pool %s", n.Node, names.Cut(s.Pool))
		e.Hint = "it's full (max_sessions, max_session_workers), or its workers don't start, or it's about to stop"
		return e
	}
	return nil
}
