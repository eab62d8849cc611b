package cluster

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// neverStand is the heartbeat timeout of a node that mustn't stand for election.
	neverStand = 100 * 365 * 24 * time.Hour
	// tornWait is how long a node abstains for an append that it may never have acknowledged. After a power cut,
	// such an append may be whole on no node.
	tornWait = 10 * time.Second
)

var errAbstains = errors.New("this node has lost entries of its log, which the candidate may lack too")

// owedEntries says up to which entry a damaged node may have acknowledged the log.
type owedEntries struct {
	Term      uint64 `json:"term"`
	Index     uint64 `json:"index"`
	MayBeTorn bool   `json:"may_be_torn,omitempty"` // only the last append is lost
}

func (o owedEntries) isSet() bool { return o != owedEntries{} }

// areIn reports whether a log that ends with the given entry is as up to date as the damaged log was.
func (o owedEntries) areIn(term, index uint64) bool {
	return term > o.Term || (term == o.Term && index >= o.Index)
}

// and returns what is owed after a further loss.
func (o owedEntries) and(next owedEntries) owedEntries {
	if !o.isSet() {
		return next
	}
	next.MayBeTorn = next.MayBeTorn && o.MayBeTorn
	if !o.areIn(next.Term, next.Index) {
		next.Term, next.Index = o.Term, o.Index
	}
	return next
}

// abstention keeps Raft safe while a node lacks entries that it has acknowledged. The node stands for no election,
// and votes only as it would have with its whole log. So each leader still has every committed entry. The abstention
// ends when the node has applied the registration of this start, which follows all that it ever acknowledged.
type abstention struct {
	owed   owedEntries
	active atomic.Bool
	ending sync.Mutex // held while Raft gets its timeouts back
}

func newAbstention(owed owedEntries) *abstention {
	a := &abstention{owed: owed}
	a.active.Store(owed.isSet())
	return a
}

// isActive is false for nil.
func (a *abstention) isActive() bool { return a != nil && a.active.Load() }

// refuse answers a message that the node mustn't obey with an error, and reports whether it did.
func (a *abstention) refuse(rpc raft.RPC) bool {
	if !a.isActive() {
		return false
	}
	isAllowed := true
	switch r := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		isAllowed = a.owed.areIn(r.LastLogTerm, r.LastLogIndex)
	case *raft.RequestPreVoteRequest:
		isAllowed = a.owed.areIn(r.LastLogTerm, r.LastLogIndex)
	case *raft.TimeoutNowRequest:
		isAllowed = false
	}
	if !isAllowed {
		rpc.Respond(nil, errAbstains)
	}
	return !isAllowed
}

// endAbstention lets the node vote and stand like any other.
func (n *Node) endAbstention() error {
	n.abstention.ending.Lock()
	defer n.abstention.ending.Unlock()
	if !n.abstention.active.Swap(false) {
		return nil
	}
	cfg, usual := n.raft.ReloadableConfig(), n.raftConfig()
	cfg.HeartbeatTimeout, cfg.ElectionTimeout = usual.HeartbeatTimeout, usual.ElectionTimeout
	return n.raft.ReloadConfig(cfg)
}

// limitAbstention takes a bad last append for unacknowledged if no leader has come within tornWait.
func (n *Node) limitAbstention() {
	select {
	case <-time.After(n.timing.scale(tornWait)):
		n.log.Warn("no leader has sent the last write that this node's log has lost: it counts as torn by a power cut")
		if err := n.endAbstention(); err != nil {
			n.fail(err)
		}
	case <-n.ready:
	case <-n.ending:
	}
}
