package leader

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// candidate is a node that may get sessions.
type candidate struct {
	owner   driver.Owner
	machine driver.MachineID
	pools   map[string]uint32 // for how many more sessions each has room

	storeFull bool // it has no room for checkpoints
}

// successors says which node on a lost owner's machine gets all of its sessions, by owner.
// One node adopts all workers of a lost host, since a shim has one host.
type successors map[driver.Owner]driver.Owner

// choose finds a new owner for an orphan, in this order: the same node; the successor on
// the same machine, which can adopt the workers; another node on that machine; one of holders,
// the nodes that have the session's checkpoint; any node; a node without room for checkpoints.
// Among equal candidates, the node with
// most room wins. If onlySame is set, only the same node may get the orphan. choose subtracts the
// orphan from the chosen candidate's room.
func (h successors) choose(o fsm.Orphan, holders []string, onlySame bool, candidates []candidate) (driver.Owner, bool) {
	const same, heir, near, holder, full = 4, 3, 2, 1, -1
	var best *candidate
	rank := func(c candidate) int {
		switch {
		case c.owner.Node == o.Owner.Node:
			return same
		case h[o.Owner] == c.owner:
			return heir
		case o.Row != nil && c.machine.Same(o.Row.Machine):
			return near
		case c.storeFull:
			return full
		case slices.Contains(holders, c.owner.Node):
			return holder
		}
		return 0
	}
	for i, c := range candidates {
		tooFar := onlySame && rank(c) < same
		if c.pools[o.Pool] == 0 || tooFar {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(rank(c), rank(*best)), cmp.Compare(c.pools[o.Pool], best.pools[o.Pool])) > 0 {
			best = &candidates[i]
		}
	}
	if best == nil {
		return driver.Owner{}, false
	}
	best.pools[o.Pool]--
	if rank(*best) == near {
		h[o.Owner] = best.owner
	}
	return best.owner, true
}

// never is the time of the next check when only a change calls for one.
const never = time.Duration(math.MaxInt64)

// rehome gives orphans to nodes that are up, and returns when to check again. An orphan
// without a place, or whose move has an unknown outcome, waits for the next check. An
// orphan that waits for its own node is due when that wait ends.
//
// Finding orphans is a scan of all sessions, a millisecond for 10,000. So it's made only
// after a node has changed, or while orphans are left.
func (l *Leader) rehome(ctx context.Context) (next time.Duration) {
	next = never
	orphans := l.Machine.Orphans()
	if len(orphans) == 0 {
		clear(l.orphanedSince)
		return next
	}
	candidates := l.candidates()
	now := l.Now()
	l.noteOrphans(orphans, now)
	var moves []*snakepitv1.MoveSession
	size := 0
	near := successors{}
	for _, lost := range orphans {
		until := l.waitsUntil(lost)
		to, ok := near.choose(lost, l.checkpointHolders(lost.ID), now < until || !l.leaseOver(lost), candidates)
		nodeServes := lost.Row != nil && lost.Row.Serves()
		if ok || nodeServes {
			until = now
		}
		next = min(next, max(now, until))
		if !ok {
			continue
		}
		moves = append(moves, fsm.Move(lost.ID, lost.Epoch, to))
		size += len(lost.ID) + len(to.Node) + 48
		if len(moves) == fsm.MaxMoves || size > fsm.MaxEntry/4 {
			if !l.proposeMoves(ctx, moves) {
				return now
			}
			moves, size = nil, 0
		}
	}
	l.proposeMoves(ctx, moves)
	return next
}

// checkpointHolders returns the ids of the nodes that have the checkpoint of a session's memory.
func (l *Leader) checkpointHolders(id driver.SessionID) []string {
	row, missing := l.Machine.Session(id)
	if missing != nil || row.Memory == nil {
		return nil
	}
	return row.Memory.Nodes
}

// waitsUntil is until when an orphan waits for its own node to be back and to have room. A
// new leader begins the wait anew.
func (l *Leader) waitsUntil(lost fsm.Orphan) time.Duration {
	if lost.Row == nil || lost.Row.Status == fsm.StatusLeft || lost.Row.RehomeAfter == 0 {
		return 0
	}
	return l.orphanedSince[lost.Owner] + lost.Row.RehomeAfter
}

// noteOrphans remembers when the first orphan of each owner was seen.
func (l *Leader) noteOrphans(orphans []fsm.Orphan, now time.Duration) {
	before := l.orphanedSince
	l.orphanedSince = map[driver.Owner]time.Duration{}
	for _, lost := range orphans {
		since, known := before[lost.Owner]
		if !known {
			since = now
		}
		l.orphanedSince[lost.Owner] = since
	}
}

func (l *Leader) proposeMoves(ctx context.Context, moves []*snakepitv1.MoveSession) bool {
	if len(moves) == 0 {
		return true
	}
	_, err := l.Propose(ctx, fsm.Rehome(moves, l.term))
	return err == nil
}

// leaseOver reports whether the lease has certainly ended under which a session was owned.
// A node is declared down only after that. When an incarnation gave way to a new start,
// formerLeases has the end of its lease. If formerLeases has no such entry, a former leader may
// have renewed that lease until this term began.
func (l *Leader) leaseOver(lost fsm.Orphan) bool {
	sameIncarnation := lost.Row != nil && lost.Row.Incarnation == lost.Owner.Incarnation
	if lost.Owner == (driver.Owner{}) || sameIncarnation {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	end, known := l.formerLeases[lost.Owner]
	if !known {
		end = LeaseExpiry(l.began, l.longestLease(lost.Row))
	}
	return l.Now() >= end
}

// candidates lists the nodes that are up, have renewed in this term, and whose lease isn't
// about to end.
func (l *Leader) candidates() []candidate {
	now := l.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []candidate
	for _, row := range l.Machine.Members() {
		w := l.leases[row.ID]
		if row.Status != fsm.StatusUp || !w.renewedBy(row) || now > w.heard+w.granted/2 {
			continue
		}
		all = append(all, candidate{driver.Owner{Node: row.ID, Incarnation: row.Incarnation}, row.Machine, maps.Clone(w.pools), w.storeFull})
	}
	return all
}
