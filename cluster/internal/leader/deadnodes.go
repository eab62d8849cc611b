package leader

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// minReadyVoters is how many voters must be ready for a dead node to be removed unasked. With
// fewer the cluster would shrink to a single voter, and only a new node could undo that.
const minReadyVoters = 3

// removeDead removes a node that has been down for RemoveAfter, unless the membership is being
// changed already. It removes one node at a time, so that the votes are adjusted in between.
func (l *Leader) removeDead(ctx context.Context) {
	row := l.overdueNode()
	if row == nil {
		return
	}
	if !l.tryLockMembership() {
		return
	}
	defer func() { <-l.membershipLock }()
	if l.Machine.Member(row.ID) != row || !safeWithout(l.memberStates(), row.ID) { // it may just have come back
		return
	}
	if err := l.removeMember(ctx, row.ID); err != nil {
		l.Log.Warn("a dead node can't be removed yet", "node", row.Name, "error", err)
		return
	}
	l.Log.Error("a dead node was removed from the cluster; it can join again with an empty data directory",
		"node", row.Name, "id", row.ID, "remove_after", l.RemoveAfter)
}

// overdueNode finds a node that this leader has seen down for RemoveAfter, and whose sessions
// don't wait for it any more. It skips nodes that have the last copy of a checkpoint. It returns nil if
// there is no such node.
func (l *Leader) overdueNode() (overdue *fsm.Member) {
	if l.RemoveAfter == 0 {
		return nil
	}
	now := l.Now()
	before, wasSpared := l.downSince, l.spared
	l.downSince, l.spared = map[driver.Owner]time.Duration{}, map[driver.Owner]bool{}
	for _, row := range l.Machine.Members() {
		if row.Status != fsm.StatusDown || row.ID == l.ID {
			continue
		}
		start := driver.Owner{Node: row.ID, Incarnation: row.Incarnation}
		since, known := before[start]
		if !known {
			since = now
		}
		l.downSince[start] = since
		if now-since < max(l.RemoveAfter, row.RehomeAfter) {
			continue
		}
		sessions := l.lastCopiesOn(row.ID)
		if sessions == 0 {
			overdue = row
			continue
		}
		l.spared[start] = true
		if !wasSpared[start] {
			l.Log.Error("a dead node stays a member, since no node that is up has the memory of some sessions; start it again, or give them up with `snakepit cluster remove --force`",
				"node", row.Name, "id", row.ID, "sessions", sessions)
		}
	}
	return overdue
}

// lastCopiesOn counts the sessions whose checkpoint is on a node, and on no other node that is up.
func (l *Leader) lastCopiesOn(id string) (sessions int) {
	isOtherAndUp := func(node string) bool {
		m := l.Machine.Member(node)
		return node != id && m != nil && m.Serves()
	}
	for _, s := range l.Machine.Sessions() {
		if s.Memory != nil && slices.Contains(s.Memory.Nodes, id) && !slices.ContainsFunc(s.Memory.Nodes, isOtherAndUp) {
			sessions++
		}
	}
	return sessions
}

// safeWithout reports whether enough ready voters remain without a member.
func safeWithout(members []memberState, id string) bool {
	ready := 0
	for _, m := range members {
		if m.voter && m.ready && m.id != id {
			ready++
		}
	}
	return ready >= minReadyVoters && checkRemoval(members, id) == nil
}
