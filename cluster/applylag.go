package cluster

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxApplyLag is how much later than the leader a node may apply an entry without being behind.
	maxApplyLag = 2 * time.Second
	// maxMarks bounds the memory of a node that applies nothing.
	maxMarks = 64
)

// applyLag remembers how far the leader had come at each renewal. A renewal is small and needs no log,
// so a node can hold a lease while its copy of the registry is long outdated.
type applyLag struct {
	mu    sync.Mutex   // guards marks
	marks []leaderMark // those that this node hasn't reached, the oldest first
}

type leaderMark struct {
	index uint64
	at    time.Duration // on the node's Clock
}

func (l *applyLag) note(mark leaderMark, applied uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.marks = slices.DeleteFunc(l.marks, func(m leaderMark) bool { return m.index <= applied })
	if len(l.marks) == maxMarks {
		l.marks[maxMarks-1].index = mark.index
		return
	}
	l.marks = append(l.marks, mark)
}

// lacksOlder reports whether the leader had applied more than applied before a time.
func (l *applyLag) lacksOlder(applied uint64, before time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.marks, func(m leaderMark) bool { return m.index > applied && m.at < before })
}

// noteLeaderAt is called before a renewal takes effect.
func (m *membership) noteLeaderAt(index uint64) {
	mark := leaderMark{index: index, at: m.clock.Now()}
	if m.n.LeaseLeft() == 0 { // The leader may have had these entries for long.
		mark.at -= m.n.timing.scale(maxApplyLag)
	}
	m.lag.note(mark, m.n.machine.Index())
}

// Behind reports whether the node has a lease, and lacks its own registration or an entry that the leader
// applied seconds ago. It asks no other node.
func (n *Node) Behind() bool {
	m := n.membership
	if m == nil || n.LeaseLeft() == 0 {
		return false
	}
	if self := n.machine.Member(n.ID()); self == nil || self.Incarnation < m.incarnation() {
		return true
	}
	return m.lag.lacksOlder(n.machine.Index(), m.clock.Now()-n.timing.scale(maxApplyLag))
}
