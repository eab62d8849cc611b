package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// heardFollowers knows which nodes have lately followed this node. Raft answers whether this node
// leads only between two writes to its log, and so not soon enough for leases when the disk is slow.
// Raft's heartbeats don't wait for the disk.
type heardFollowers struct {
	mu      sync.Mutex // guards all below
	term    uint64
	sent    map[raft.ServerID]time.Time // when the last message was sent that a node has obeyed in this term
	changed chan struct{}               // closed when a node has obeyed another message
}

func newHeardFollowers() *heardFollowers {
	return &heardFollowers{sent: map[raft.ServerID]time.Time{}, changed: make(chan struct{})}
}

// note records that a node has obeyed a message of a term.
func (h *heardFollowers) note(id raft.ServerID, term uint64, sent time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if term < h.term {
		return
	}
	if term > h.term {
		h.term = term
		h.sent = map[raft.ServerID]time.Time{}
	}
	if sent.After(h.sent[id]) {
		h.sent[id] = sent
	}
	close(h.changed)
	h.changed = make(chan struct{})
}

// since lists the nodes that have obeyed a message of a term which was sent at the instant asked or
// later. changed is closed when there may be more such nodes.
func (h *heardFollowers) since(term uint64, asked time.Time) (all map[raft.ServerID]bool, changed <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all = map[raft.ServerID]bool{}
	for id, sent := range h.sent {
		all[id] = h.term == term && !sent.Before(asked)
	}
	return all, h.changed
}

// verifyLeadership fails unless this node leads at some moment after the call. It asks Raft,
// and counts the nodes that obey meanwhile: the first answer is enough.
func (m *membership) verifyLeadership(ctx context.Context) error {
	asked := time.Now()
	asking, stop := context.WithCancel(ctx)
	defer stop()
	var counting sync.WaitGroup
	led := false
	counting.Go(func() {
		led = m.isFollowedSince(asking, asked)
		if led {
			stop()
		}
	})
	err := m.pending.await(asking, func() error { return m.n.raft.VerifyLeader().Error() })
	stop()
	counting.Wait()
	if led {
		return nil
	}
	return err
}

// isFollowedSince waits until a majority of the voters has obeyed messages that were sent at the
// instant asked or later. None of these voters had voted for a leader of a later term at that instant.
// The result is false if ctx ends first, or if this node doesn't lead.
func (m *membership) isFollowedSince(ctx context.Context, asked time.Time) bool {
	g, ok := m.n.trans.(*guardedTransport)
	if !ok {
		return false
	}
	for {
		term := m.n.raft.CurrentTerm()
		heard, changed := g.heard.since(term, asked)
		if m.n.raft.State() != raft.Leader || m.n.raft.CurrentTerm() != term {
			return false
		}
		voters, following := 0, 0
		for _, s := range serversOf(m.n.raft) {
			if s.Suffrage != raft.Voter {
				continue
			}
			voters++
			if heard[s.ID] || string(s.ID) == m.n.ID() {
				following++
			}
		}
		if following > voters/2 {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
