package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// transferWait is how long a leader may take to hand over.
const transferWait = 5 * time.Second

// Overview is the cluster as one node sees it.
type Overview struct {
	ID         string // of the node that sees it so
	Cluster    string // empty: it has no id yet
	Leader     string // empty: none is known
	Term       uint64
	Last       uint64        // index of the last entry in the log
	Commit     uint64        // the index up to which a majority is known to have the log
	Applied    uint64        // of the last entry of commands that was applied here
	Level      uint32        // version of the registry's rules that all nodes know
	Generation uint64        // of epochs
	DiskHangs  time.Duration // for how long a write to this node's log has been under way; zero: the disk is well
	DiskWrite  time.Duration // how long writes to this node's log have taken lately; zero: it isn't known
	Members    []MemberOverview
}

// MemberOverview is one node in an [Overview].
type MemberOverview struct {
	fsm.Member

	Voter    bool
	Joined   bool // it's a member of Raft's configuration
	Sessions uint64
}

// Level is Overview.Level, and is cheap enough for each call.
func (n *Node) Level() uint32 {
	level, _ := n.machine.Level()
	return level
}

// Overview says how the cluster looks from here. It asks no other node.
func (n *Node) Overview() Overview {
	level, cluster := n.machine.Level()
	o := Overview{
		ID: n.ID(), Cluster: cluster, Level: level, Term: n.raft.CurrentTerm(),
		Last: n.raft.LastIndex(), Commit: n.raft.CommitIndex(), Applied: n.machine.Index(),
	}
	o.Generation = n.machine.Generation()
	o.DiskWrite = n.disk.watchdog.times.typical()
	if n.disk.watchdog.hangs() {
		o.DiskHangs = n.disk.watchdog.waiting()
	}
	_, leader := n.raft.LeaderWithID()
	o.Leader = string(leader)
	owned := n.machine.SessionsByNode()
	servers := map[string]raft.ServerSuffrage{}
	for _, s := range serversOf(n.raft) {
		servers[string(s.ID)] = s.Suffrage
	}
	for _, row := range n.machine.Members() {
		suffrage, joined := servers[row.ID]
		m := MemberOverview{Member: *row, Voter: joined && suffrage == raft.Voter, Joined: joined, Sessions: owned[row.ID]}
		m.Nonce = ""
		o.Members = append(o.Members, m)
	}
	return o
}

// Remove ends another node's membership, for good: its id can't come back before [Node.Forget]. A node
// that is alive gets no more leases, and ends with node_removed when its last lease has ended. What it
// owned is given to other nodes. Remove blocks until then. Errors: conflict when too few voters would
// be left alive, or for the leader, which must hand over first; invalid_arguments for a node that
// isn't known; not_leader when there is no leader; deadline and cancelled.
func (n *Node) Remove(ctx context.Context, id string) error {
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	if l := n.membership.leading.Load(); l != nil {
		return l.Remove(ctx, id)
	}
	return n.membership.removeAtLeader(ctx, id)
}

// Forget removes the record of a node that is down or has left.
func (n *Node) Forget(ctx context.Context, id string) error {
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	for _, s := range serversOf(n.raft) {
		if string(s.ID) == id {
			return errdefs.New(errdefs.Conflict, "node %q is a member: remove it first", id)
		}
	}
	_, err := n.propose(ctx, fsm.ForgetNode(id))
	return err
}

// Transfer makes the voter id the leader, or any other voter if id is empty. It blocks until the
// present leader has handed over. Errors: not_leader when there is no leader; conflict when that node,
// or any other, can't lead.
func (n *Node) Transfer(ctx context.Context, id string) error {
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	if l := n.membership.leading.Load(); l != nil {
		return l.HandOver(id)
	}
	return n.membership.transferAtLeader(ctx, id)
}

// Leave ends this node's own membership, for good. Another node leads, this node gives its lease back,
// and its sessions go to other nodes. Then this node ends as after Close. A host has drained first.
// The last member can't leave. While too few other members are alive, Leave waits for them until ctx
// ends. If Leave fails after that, the node is still a member, and another node may remove it. The
// node has ended all the same, unless it has the only vote: then it goes on, since no other node could
// lead.
func (n *Node) Leave(ctx context.Context) error {
	if err := n.checkCluster(ctx); err != nil {
		return err
	}
	if n.isSoleMember() {
		return errdefs.New(errdefs.Conflict, "the last member of a cluster can't leave it")
	}
	if l := n.membership.leading.Load(); l != nil {
		if err := l.EnsureOtherVoter(ctx); err != nil {
			return err
		}
	}
	n.membership.handOverLeadership() //nolint:contextcheck // it has a bound of its own, as in Close
	for {
		_, changed := n.membership.observer.leader()
		err := n.membership.removeAtLeader(ctx, n.ID())
		if err == nil || errdefs.ReasonOf(err) == errdefs.NodeRemoved {
			return n.Close()
		}
		refusedForGood := isFinal(err) && errdefs.ReasonOf(err) != errdefs.Conflict
		if ctx.Err() != nil || refusedForGood {
			return firstOf(err, n.Close())
		}
		n.log.Debug("not removed yet", "error", err)
		n.membership.waitForLeader(ctx, retryEvery, changed)
	}
}

// checkCluster fails when the node has ended, or isn't one of several nodes.
func (n *Node) checkCluster(ctx context.Context) error {
	if err := n.check(ctx); err != nil {
		return err
	}
	if n.membership == nil {
		return errdefs.New(errdefs.Conflict, "this host listens for no other nodes")
	}
	return nil
}

func (m *membership) removeAtLeader(ctx context.Context, id string) error {
	return m.askLeader(ctx, func(ctx context.Context, c snakepitv1.NodeClient) error {
		_, err := c.Remove(ctx, &snakepitv1.RemoveRequest{Id: id, PassedOn: true})
		return err
	})
}

// transferAtLeader asks the leader to hand over. Unlike askLeader it doesn't give up when
// the leader changes, since that's the purpose.
func (m *membership) transferAtLeader(ctx context.Context, id string) error {
	leader, _ := m.observer.leader()
	if leader == "" || leader == m.n.ID() {
		return errdefs.New(errdefs.NotLeader, "nobody is known to lead")
	}
	ctx, cancel := context.WithTimeout(ctx, transferWait)
	defer cancel()
	return m.askNode(ctx, leader, func(ctx context.Context, c snakepitv1.NodeClient) error {
		_, err := c.Transfer(ctx, &snakepitv1.TransferRequest{Id: id, PassedOn: true})
		return err
	})
}

// Voters returns the ids of the nodes that vote, as this node knows them. They are read from memory.
func (n *Node) Voters() (ids []string) {
	for _, s := range serversOf(n.raft) {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}

// Members returns all nodes that the registry has, sorted by id. They are read from memory.
func (n *Node) Members() []fsm.Member {
	rows := n.machine.Members()
	all := make([]fsm.Member, 0, len(rows))
	for _, row := range rows {
		m := *row
		m.Nonce = ""
		all = append(all, m)
	}
	return all
}
