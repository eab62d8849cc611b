package cluster

import (
	"sync"

	"github.com/hashicorp/raft"
)

// leaderObserver knows which node leads, as Raft on this node sees it.
type leaderObserver struct {
	mu      sync.Mutex // guards all below
	id      string     // empty: no node leads, or it isn't known
	changes chan struct{}
}

func newLeaderObserver() *leaderObserver { return &leaderObserver{changes: make(chan struct{})} }

// leader gives the leader's id, and a channel that is closed when that changes.
func (l *leaderObserver) leader() (id string, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id, l.changes
}

// update takes over what read says. read is called under the lock, so that an older answer can't
// replace a newer answer.
func (l *leaderObserver) update(read func() (id string)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := read()
	if l.id == id {
		return
	}
	l.id = id
	close(l.changes)
	l.changes = make(chan struct{})
}

// observe follows Raft from now on.
func (l *leaderObserver) observe(r *raft.Raft) {
	read := func() string {
		_, id := r.LeaderWithID()
		return string(id)
	}
	const nonBlocking = false
	r.RegisterObserver(raft.NewObserver(nil, nonBlocking, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.LeaderObservation); ok {
			l.update(read)
		}
		return false // nothing is ever sent to its channel
	}))
	l.update(read)
}
