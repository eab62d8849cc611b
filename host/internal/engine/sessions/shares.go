package sessions

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// A node passes a session on only if the target has fewer sessions by more than minExcess, and by more than
	// 1/excessShare of this node's count.
	minExcess   = 3
	excessShare = 10
	// keepFor is how long Spread leaves a session on this node after it was spread here, or moved here by an operator.
	keepFor = time.Hour
	// recountAfter is the shortest interval between two recounts of all sessions.
	recountAfter = time.Second
	// avoidFor is how long choose skips a node after a move to that node has failed.
	avoidFor = 5 * time.Second
)

// shares counts each node's sessions that have a memory, and decides on which node a sleeping session wakes.
type shares struct {
	records checkpoint.Registry
	maxKept int

	mu        sync.Mutex // guards all below; only wakes and moves take it
	counts    map[share]int
	countedAt time.Time
	moving    map[driver.SessionID]string    // the target node of each move under way; counts has the session there already
	keptAt    map[driver.SessionID]time.Time // when another node announced each session's move to this node
	failedAt  map[string]time.Time           // when a move to each node last failed
}

// share is the key of shares.counts: one pool on one node.
type share struct{ pool, node string }

// wake is the input of choose: a session of this node that is about to wake, or must move for lack of room.
type wake struct {
	row       checkpoint.Row
	nodes     []driver.Owner // the other nodes that could take the session
	mustLeave bool           // this node has no room for the session's checkpoints
	at        time.Time
}

func newShares(records checkpoint.Registry, maxKept int) *shares {
	return &shares{
		records: records, maxKept: maxKept,
		moving: map[driver.SessionID]string{}, keptAt: map[driver.SessionID]time.Time{}, failedAt: map[string]time.Time{},
	}
}

// choose returns the candidate node with the fewest sessions, and whether the session should move there. After true, the
// caller must call finish.
func (s *shares) choose(w wake) (driver.Owner, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := w.row.Session
	nodes := slices.DeleteFunc(w.nodes, func(o driver.Owner) bool { return w.at.Sub(s.failedAt[o.Node]) < avoidFor })
	if len(nodes) == 0 || s.moving[id] != "" {
		return driver.Owner{}, false
	}
	s.recount(w.at)
	count := func(node string) int { return s.counts[share{w.row.Pool, node}] }
	to := slices.MinFunc(nodes, func(a, b driver.Owner) int { return cmp.Compare(count(a.Node), count(b.Node)) })
	own, others := count(w.row.Owner), 0
	for _, o := range nodes {
		others += count(o.Node)
	}
	isAboveMean := own*len(nodes) > others
	isCrowded := isAboveMean && own-count(to.Node) > max(minExcess, own/excessShare)
	isKept := w.at.Sub(s.keptAt[id]) < keepFor
	if !w.mustLeave && (isKept || !isCrowded) {
		return driver.Owner{}, false
	}
	s.moving[id] = to.Node
	s.counts[share{w.row.Pool, w.row.Owner}]--
	s.counts[share{w.row.Pool, to.Node}]++
	return to, true
}

// recount rebuilds the counts from all sessions' records, unless the counts are recent. It also forgets failures older
// than avoidFor. s.mu is held.
func (s *shares) recount(now time.Time) {
	if now.Sub(s.countedAt) < recountAfter {
		return
	}
	s.counts, s.countedAt = map[share]int{}, now
	rows := s.records.Rows()
	for i := range rows {
		if row := &rows[i]; row.Exists() {
			s.counts[share{row.Pool, cmp.Or(s.moving[row.Session], row.Owner)}]++
		}
	}
	maps.DeleteFunc(s.failedAt, func(_ string, at time.Time) bool { return now.Sub(at) >= avoidFor })
}

// finish records the outcome of a move that choose has asked for. After a failure, the next recount corrects the counts.
func (s *shares) finish(id driver.SessionID, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && !errors.Is(err, errTooBusy) {
		s.failedAt[s.moving[id]] = time.Now()
	}
	delete(s.moving, id)
}

// keep lets a session wake on this node for keepFor, however many sessions the node has.
func (s *shares) keep(id driver.SessionID, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.keptAt) >= s.maxKept {
		maps.DeleteFunc(s.keptAt, func(_ driver.SessionID, at time.Time) bool { return now.Sub(at) >= keepFor })
	}
	if len(s.keptAt) < s.maxKept {
		s.keptAt[id] = now
	}
}

// release undoes keep for a session that has left.
func (s *shares) release(id driver.SessionID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.keptAt, id)
}
