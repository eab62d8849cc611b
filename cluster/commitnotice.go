package cluster

import "github.com/hashicorp/raft"

// commitNotice is a leader's word that its log is committed up to an index. Raft tells a follower of a
// commit only with the next entries, or after CommitTimeout. A follower that has forwarded a write knows
// of the commit from the answer, and needn't wait for either.
type commitNotice struct {
	index uint64
	term  uint64 // the sender's term after the commit: all leaders from this term on have the entries
}

// earlyCommits passes notices on to this node's Raft, in messages that the leader could have sent
// itself. Raft checks them like any other, so a log that differs from the leader's commits nothing.
// Only the transport's filter uses it.
type earlyCommits struct {
	known commitNotice
	next  raft.AppendEntriesRequest // has no entries, and follows the last entries that have arrived
}

// amend adds what is known of commits to a leader's message. The notice comes before the entries when
// other followers have made the majority.
func (e *earlyCommits) amend(rpc raft.RPC) {
	r, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || len(r.Entries) == 0 {
		return
	}
	last := r.Entries[len(r.Entries)-1]
	e.next = *r
	e.next.Entries, e.next.PrevLogEntry, e.next.PrevLogTerm = nil, last.Index, last.Term
	e.raise()
	r.LeaderCommitIndex = e.next.LeaderCommitIndex
}

// learn returns the message that tells Raft of a commit, unless Raft knows or lacks the entries.
func (e *earlyCommits) learn(n commitNotice) (rpc raft.RPC, isNews bool) {
	if n.index > e.known.index {
		e.known = n
	}
	if !e.raise() {
		return rpc, false
	}
	message := e.next
	return raft.RPC{Command: &message, RespChan: make(chan raft.RPCResponse, 1)}, true
}

// raise puts the known commit into e.next, and reports whether that has changed it.
func (e *earlyCommits) raise() bool {
	committed := min(e.known.index, e.next.PrevLogEntry)
	if e.next.Term < e.known.term || committed <= e.next.LeaderCommitIndex {
		return false
	}
	e.next.LeaderCommitIndex = committed
	return true
}

// noteCommit doesn't block.
func (n *Node) noteCommit(index, term uint64) {
	g, ok := n.trans.(*guardedTransport)
	if !ok || term == 0 {
		return
	}
	select {
	case g.commits <- commitNotice{index, term}:
	default: // Raft is busy with messages, which tell it of commits too
	}
}
