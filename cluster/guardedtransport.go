package cluster

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// guardedTransport carries Raft's messages to and from other nodes, with four guards.
//
// Messages of another cluster are refused. Raft obeys any sender of a higher term, also the leader of
// a cluster that this cluster was recovered from. So each message carries its sender's cluster behind
// the sender's address, which is the one field that a transport encodes itself.
//
// While the disk hangs, nothing is sent. A leader's heartbeats need no disk: the other
// nodes would go on to follow a leader that can't write.
//
// A stuck follower's answers to heartbeats don't count. A leader that needs such a follower for its
// majority steps down, so that writes fail and leases end as they do without a majority.
//
// A node that has lost entries refuses the votes that its abstention forbids.
type guardedTransport struct {
	*raft.NetworkTransport

	cluster    func() string // empty: none yet
	hangs      func() bool
	abstention *abstention
	heard      *heardFollowers
	stuck      *stuckFollowers
	raft       atomic.Pointer[raft.Raft] // nil: Raft hasn't started
	passed     chan raft.RPC
	commits    chan commitNotice
	closing    sync.Once
	closed     chan struct{}
	filtering  sync.WaitGroup
}

// resendWait is the pause before entries are sent again that didn't arrive.
const resendWait = 50 * time.Millisecond

// errDiskHangs refuses to send, and to renew the lease, while the disk hangs.
var errDiskHangs = errors.New("this node's disk hangs, and so it leads nobody and owns nothing")

func newGuardedTransport(t *raft.NetworkTransport, cluster func() string, hangs func() bool, abstention *abstention, profile timing) *guardedTransport {
	g := &guardedTransport{NetworkTransport: t, cluster: cluster, hangs: hangs, heard: newHeardFollowers(), passed: make(chan raft.RPC), closed: make(chan struct{})}
	g.abstention = abstention
	g.commits = make(chan commitNotice, 4)
	g.stuck = newStuckFollowers(profile.scale(raftTimeout))
	g.filtering.Go(g.filter)
	return g
}

// filter passes messages on until the transport is closed.
func (g *guardedTransport) filter() {
	var early earlyCommits
	for {
		select {
		case rpc := <-g.NetworkTransport.Consumer():
			if !g.refuse(rpc) && !g.abstention.refuse(rpc) {
				early.amend(rpc)
				g.pass(rpc)
			}
		case notice := <-g.commits:
			if rpc, isNews := early.learn(notice); isNews {
				g.pass(rpc)
			}
		case <-g.closed:
			return
		}
	}
}

func (g *guardedTransport) pass(rpc raft.RPC) {
	select {
	case g.passed <- rpc:
	case <-g.closed:
		rpc.Respond(nil, raft.ErrTransportShutdown)
	}
}

// occupy keeps an idle Raft busy until release is called. It passes on a message of term 0, which a Raft
// that has ever led refuses without any effect, and release takes that refusal. Raft's own way to collect
// entries, BatchApplyCh, would leave their callers without an answer while the disk hangs or is full.
func (g *guardedTransport) occupy() (release func()) {
	refusal := make(chan raft.RPCResponse)
	stale := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	select {
	case g.passed <- raft.RPC{Command: stale, RespChan: refusal}:
		return func() { <-refusal }
	default: // Raft is busy already
		return func() {}
	}
}

// Consumer implements [raft.Transport].
func (g *guardedTransport) Consumer() <-chan raft.RPC { return g.passed }

// SetHeartbeatHandler implements [raft.Transport]. A follower's heartbeats don't wait behind other
// messages.
func (g *guardedTransport) SetHeartbeatHandler(beat func(raft.RPC)) {
	if beat == nil {
		g.NetworkTransport.SetHeartbeatHandler(nil)
		return
	}
	g.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		switch {
		case g.refuse(rpc):
		case g.needsMainLoop():
			g.pass(rpc)
		default:
			beat(rpc)
		}
	})
}

// needsMainLoop reports whether a heartbeat must not change Raft's term beside its main loop. A leader
// that is about to append an entry would give it the next leader's term, and so would never drop it.
// While the disk hangs, the main loop does too.
func (g *guardedTransport) needsMainLoop() bool {
	r := g.raft.Load()
	return r != nil && r.State() != raft.Follower && !g.hangs()
}

// Close implements [raft.WithClose].
func (g *guardedTransport) Close() error {
	g.closing.Do(func() { close(g.closed) })
	err := g.NetworkTransport.Close()
	g.filtering.Wait()
	return err
}

// EncodePeer implements [raft.Transport]: it adds the cluster's id to the sender's address.
func (g *guardedTransport) EncodePeer(id raft.ServerID, address raft.ServerAddress) []byte {
	where := append(g.NetworkTransport.EncodePeer(id, address), 0)
	return append(where, g.cluster()...)
}

// DecodePeer implements [raft.Transport].
func (g *guardedTransport) DecodePeer(peer []byte) raft.ServerAddress {
	address, _, _ := bytes.Cut(peer, []byte{0})
	return g.NetworkTransport.DecodePeer(address)
}

// refuse answers a message from another cluster with an error, and reports whether it did. A node that
// belongs to no cluster yet is let in, and lets all nodes in.
func (g *guardedTransport) refuse(rpc raft.RPC) bool {
	message, ok := rpc.Command.(raft.WithRPCHeader)
	if !ok {
		return false
	}
	header := message.GetRPCHeader()
	_, theirs, _ := bytes.Cut(header.Addr, []byte{0})
	own := g.cluster()
	if len(theirs) == 0 || own == "" || string(theirs) == own {
		return false
	}
	if rpc.Reader != nil {
		_, _ = io.Copy(io.Discard, rpc.Reader) // the next message follows this data on the connection
	}
	rpc.Respond(nil, errdefs.New(errdefs.WrongCluster, "node %s is of cluster %s, and this is %s", header.ID, theirs, own))
	return true
}

// AppendEntries implements [raft.Transport]. It sends entries again until they arrive, for as long as
// this node leads and the receiver is a member. Raft itself waits ever longer between two tries, up to
// 10 s: a node that comes back would know nothing new for that time.
func (g *guardedTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, r *raft.AppendEntriesRequest, out *raft.AppendEntriesResponse) error {
	for {
		sent := time.Now()
		err := g.appendOnce(id, to, r, out)
		if err == nil && out.Success && out.Term == r.Term {
			g.heard.note(id, r.Term, sent)
		}
		if err == nil || isHeartbeat(r) || !g.leadsMember(id, r.Term) {
			return err
		}
		select {
		case <-time.After(resendWait):
		case <-g.closed:
			return err
		}
	}
}

func (g *guardedTransport) appendOnce(id raft.ServerID, to raft.ServerAddress, r *raft.AppendEntriesRequest, out *raft.AppendEntriesResponse) error {
	if g.hangs() {
		return errDiskHangs
	}
	err := g.NetworkTransport.AppendEntries(id, to, r, out)
	switch {
	case !isHeartbeat(r):
		g.stuck.noteTry(id, r.Term, err == nil && out.Success)
	case err != nil: // The follower is away, which says nothing about its disk.
		g.stuck.forget(id)
	case g.stuck.has(id, r.Term):
		return errFollowerStuck
	}
	return err
}

// isHeartbeat reports whether a message has nothing but its term.
func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0
}

// leadsMember reports whether this node leads in a term, and another node is a member.
func (g *guardedTransport) leadsMember(id raft.ServerID, term uint64) bool {
	r := g.raft.Load()
	if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term {
		return false
	}
	return slices.ContainsFunc(serversOf(r), func(s raft.Server) bool { return s.ID == id })
}

// RequestVote implements [raft.Transport].
func (g *guardedTransport) RequestVote(id raft.ServerID, to raft.ServerAddress, r *raft.RequestVoteRequest, out *raft.RequestVoteResponse) error {
	if g.hangs() {
		return errDiskHangs
	}
	return g.NetworkTransport.RequestVote(id, to, r, out)
}

// RequestPreVote implements [raft.WithPreVote].
func (g *guardedTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, r *raft.RequestPreVoteRequest, out *raft.RequestPreVoteResponse) error {
	if g.hangs() {
		return errDiskHangs
	}
	return g.NetworkTransport.RequestPreVote(id, to, r, out)
}

// InstallSnapshot implements [raft.Transport].
func (g *guardedTransport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, r *raft.InstallSnapshotRequest, out *raft.InstallSnapshotResponse, data io.Reader) error {
	if g.hangs() {
		return errDiskHangs
	}
	err := g.NetworkTransport.InstallSnapshot(id, to, r, out, data)
	g.stuck.noteTry(id, r.Term, err == nil && out.Success)
	return err
}
