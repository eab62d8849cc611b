package cluster

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// errFollowerStuck takes the place of a stuck follower's answer to a heartbeat.
var errFollowerStuck = errors.New("the node answers, but stores no entries: its disk may be full, read-only or stalled")

// stuckFollowers knows which followers keep failing to store what the leader sends. Heartbeats need no
// disk, so such followers would keep a leader in office that can commit nothing.
//
// Only tries that have failed count. A long transfer of a snapshot, or a single timeout, makes no
// follower stuck.
type stuckFollowers struct {
	bound time.Duration // for how long tries must have failed

	mu      sync.Mutex // guards failing
	failing map[raft.ServerID]failedTries
}

// failedTries is a run of failures in one term.
type failedTries struct {
	term    uint64
	first   time.Time
	isStuck bool
}

func newStuckFollowers(bound time.Duration) *stuckFollowers {
	return &stuckFollowers{bound: bound, failing: map[raft.ServerID]failedTries{}}
}

// noteTry records the end of a try to send entries or a snapshot.
func (s *stuckFollowers) noteTry(id raft.ServerID, term uint64, stored bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch tries := s.failing[id]; {
	case stored:
		delete(s.failing, id)
	case term > tries.term:
		s.failing[id] = failedTries{term: term, first: time.Now()}
	case term == tries.term:
		tries.isStuck = time.Since(tries.first) >= s.bound
		s.failing[id] = tries
	}
}

func (s *stuckFollowers) forget(id raft.ServerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.failing, id)
}

func (s *stuckFollowers) has(id raft.ServerID, term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	tries := s.failing[id]
	return tries.term == term && tries.isStuck
}
