package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// askWait bounds one question to another node.
	askWait = 500 * time.Millisecond
	// partingWait bounds what a node does for other nodes before it ends.
	partingWait = time.Second
)

// membership is the part of a node that other nodes reach, beside Raft and the state
// machine: its lease, its RPC server, and the leader's duties while it leads.
type membership struct {
	n            *Node
	nonce        string // of this start
	clock        Clock
	addresses    *addressBook
	peers        *peers
	callPeers    *peers // for calls, which outlive a question that gets no answer
	observer     *leaderObserver
	watch        *fsm.Watch
	verifier     *verifier
	pending      pendingFutures
	server       *grpc.Server
	leading      atomic.Pointer[leader.Leader] // nil: this node doesn't lead, or not yet
	successor    atomic.Pointer[string]        // the node that is to lead, since this node's disk is slow; nil: none
	draining     atomic.Bool
	fullStores   atomic.Pointer[[]string] // the nodes without room for checkpoints, as of the last renewal
	stalls       stallHistory
	lag          applyLag
	registration atomic.Pointer[registration] // nil: this start isn't registered yet

	registered chan struct{} // closed when this start is registered

	cancel       context.CancelFunc // ends all goroutines
	stopRenewing context.CancelFunc // ends the renewals
	running      sync.WaitGroup
	renewer      sync.WaitGroup

	mu      sync.Mutex // guards all below
	lease   Lease
	limited bool // the lease has an end, even if a renewal under way says otherwise
}

func newMembership(n *Node) *membership {
	m := &membership{
		n:          n,
		nonce:      newUUID(),
		clock:      n.cfg.Clock,
		addresses:  newAddressBook(n.machine, n.ID(), n.cfg.Transport.address(), n.cfg.Join),
		peers:      newPeers(n.cfg.Transport, n.timing, n.clusterID),
		callPeers:  newPeers(n.cfg.Transport, n.timing, n.clusterID),
		observer:   newLeaderObserver(),
		watch:      n.machine.WatchNode(n.ID()),
		registered: make(chan struct{}),
	}
	m.watch.Nonce = m.nonce
	m.verifier = newVerifier(m.verifyLeadership)
	m.server = newServer(m)
	return m
}

// start begins to serve, once Raft runs.
func (m *membership) start() {
	var ctx, holding context.Context
	ctx, m.cancel = context.WithCancel(context.Background())
	holding, m.stopRenewing = context.WithCancel(ctx)
	m.observer.observe(m.n.raft)
	m.addresses.raft.Store(m.n.raft)
	m.running.Go(func() { _ = m.server.Serve(m.n.cfg.Transport.RPC) }) // stopServer ends it
	m.running.Go(func() { m.verifier.run(ctx) })
	m.running.Go(func() { m.followLeadership(ctx) })
	m.running.Go(func() { m.tellOwners(ctx) })
	m.running.Go(func() { m.tellEvents(ctx) })
	m.running.Go(func() { m.yieldWithSlowDisk(ctx) })
	m.running.Go(func() { m.measureStalls(ctx) })
	m.renewer.Go(func() { m.watchForRemoval(holding) })
	m.renewer.Go(func() { m.renewLeases(holding) })
}

// handOverLeadership is called before a node ends in good order. It stops the renewals, lets another
// node lead, and gives the lease back, so that the other nodes needn't wait for the lease's end.
// Raft's own choice of a new leader isn't used: it takes the voter with the longest log, which may be
// dead.
func (m *membership) handOverLeadership() {
	m.stopRenewing()
	m.renewer.Wait()
	last := m.dropLease()
	ctx, cancel := context.WithTimeout(context.Background(), m.n.timing.scale(partingWait))
	defer cancel()
	if l := m.leading.Load(); l != nil && m.hasOtherVoter() {
		if err := l.HandOver(""); err != nil {
			m.n.log.Warn("nobody else leads yet", "error", err)
		}
	}
	if last.Incarnation != 0 {
		m.releaseLease(ctx, last.Incarnation)
	}
}

// hasOtherVoter reports whether another node votes.
func (m *membership) hasOtherVoter() bool {
	for _, s := range serversOf(m.n.raft) {
		if s.Suffrage == raft.Voter && string(s.ID) != m.n.ID() {
			return true
		}
	}
	return false
}

// releaseLease gives the lease back to the leader, if a leader is found before ctx ends.
func (m *membership) releaseLease(ctx context.Context, incarnation uint64) {
	request := &snakepitv1.RenewRequest{Id: m.n.ID(), Incarnation: incarnation, Nonce: m.nonce, Release: true}
	for ctx.Err() == nil {
		leader, changed := m.observer.leader()
		if leader == m.n.ID() && !m.hasOtherVoter() {
			return
		}
		if leader != "" && leader != m.n.ID() {
			if _, err := m.renewAt(ctx, leader, request); err == nil || errdefs.ReasonOf(err) == errdefs.Fenced {
				return
			}
		}
		m.waitForLeader(ctx, retryWait, changed)
	}
}

// stopServing ends all that uses Raft, while Raft can still answer what it was asked.
func (m *membership) stopServing() {
	m.stopRenewing()
	m.cancel()
	m.stopServer()
	m.renewer.Wait()
	m.running.Wait()
	m.pending.drain(raftTimeout)
}

// stopServer answers the requests that other nodes have made, and takes no more. A caller
// that is cut off can't know whether its request was carried out.
func (m *membership) stopServer() {
	served := make(chan struct{})
	m.running.Go(func() {
		defer close(served)
		m.server.GracefulStop()
	})
	timeout := time.NewTimer(m.n.timing.scale(partingWait))
	defer timeout.Stop()
	select {
	case <-served:
	case <-timeout.C:
		m.server.Stop()
	}
}

// closeConnections closes the connections to other nodes, once Raft has ended.
func (m *membership) closeConnections() {
	m.peers.close()
	m.callPeers.close()
	if g, ok := m.n.trans.(*guardedTransport); ok {
		g.CloseStreams()
	}
}

// followLeadership runs a leader for each term that this node leads.
func (m *membership) followLeadership(ctx context.Context) {
	var current sync.WaitGroup
	leave := func() {}
	for {
		select {
		case leading := <-m.n.raft.LeaderCh():
			leave()
			current.Wait()
			if !leading {
				continue
			}
			var term context.Context
			term, leave = context.WithCancel(ctx)
			l := leader.New(m.leaderConfig())
			current.Go(func() { l.Run(term) })
		case <-ctx.Done():
			leave()
			current.Wait()
			return
		}
	}
}

func (m *membership) leaderConfig() leader.Config {
	n := m.n
	return leader.Config{
		ID: n.ID(), Token: n.cfg.Token, Log: n.log, Machine: n.machine, Raft: n.raft,
		Lease: n.timing.scale(leaseTTL), RemoveAfter: n.cfg.RemoveAfter, Expect: n.cfg.Expect,
		NodesChanged: m.watch.NodesChanged, Current: &m.leading,
		Now: m.clock.Now, Servers: func() []raft.Server { return serversOf(n.raft) },
		Await: m.pending.await, Verify: m.verifier.leads, Propose: n.proposer.do,
		RaiseLevel: n.raiseLevel, Address: m.address, NoteAddress: m.addresses.note,
		Generation: func() uint64 { return n.disk.currentIdentity().Generation },
		SecondJoins: func() error {
			if err := n.disk.recordCluster(m.cluster(), asMember); err != nil {
				return err
			}
			m.limitLease()
			return nil
		},
		SoleAgain: m.unlimitLease, TokenAge: n.tokenAges.of,
	}
}

// waitForLeader waits for a while, or until the leader changes.
func (m *membership) waitForLeader(ctx context.Context, wait time.Duration, changed <-chan struct{}) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-changed:
	case <-ctx.Done():
	}
}

// askLeader asks the present leader. It fails with not_leader when none is known.
func (m *membership) askLeader(ctx context.Context, do func(context.Context, snakepitv1.NodeClient) error) error {
	leader, changed := m.observer.leader()
	if leader == "" || leader == m.n.ID() {
		return errdefs.New(errdefs.NotLeader, "nobody is known to lead")
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		select {
		case <-changed: // an answer would be that of a former leader
			cancel()
		case <-ctx.Done():
		}
	})
	return m.askNode(ctx, leader, do)
}

func (m *membership) askNode(ctx context.Context, id string, do func(context.Context, snakepitv1.NodeClient) error) error {
	address := m.address(id)
	if address == "" {
		return unreachable(id)
	}
	return m.peers.ask(ctx, peer{id, address}, do)
}

// address returns the address of a node, or "" if it isn't known. Raft's own configuration may have an
// old address, and is the last resort.
func (m *membership) address(id string) string {
	if a := m.addresses.address(id); a != "" {
		return a
	}
	for _, s := range serversOf(m.n.raft) {
		if string(s.ID) == id {
			return string(s.Address)
		}
	}
	return ""
}

// cluster is the cluster's id, as far as this node knows it.
func (m *membership) cluster() string { return m.n.clusterID() }

func (n *Node) clusterID() string {
	if _, cluster := n.machine.Level(); cluster != "" {
		return cluster
	}
	return n.disk.currentIdentity().Cluster
}

// selfMember is this node as it registers itself.
func (m *membership) selfMember() fsm.Member {
	cfg := m.n.cfg
	return fsm.Member{
		ID: m.n.ID(), Name: cfg.Node, Address: cfg.Transport.address(), API: cfg.API, Machine: cfg.Machine, Process: cfg.Process,
		Nonce: m.nonce, MinVersion: 1, MaxVersion: cfg.MaxRules, RehomeAfter: cfg.RehomeAfter, LeaseLength: m.wantedLease(),
	}
}

// Dial gives the connection to another node over which the services of its [Transport] are
// reached. The connection belongs to this node. Dial blocks while it asks a node that wasn't
// heard lately for a sign of life; ctx bounds that. Errors: host_unreachable when that
// node doesn't answer, or its address isn't known; conflict for a host that isn't one
// of several nodes.
func (n *Node) Dial(ctx context.Context, id string) (grpc.ClientConnInterface, error) {
	if err := n.checkCluster(ctx); err != nil {
		return nil, err
	}
	address := n.membership.address(id)
	if address == "" {
		return nil, unreachable(id)
	}
	return n.membership.callPeers.reach(ctx, peer{id, address})
}

// KeepCallsOpen lets the present connections of Dial outlast Close. They end with the process.
func (n *Node) KeepCallsOpen() {
	if n.membership != nil {
		n.membership.callPeers.disown()
	}
}

// NodeAt returns the id of the node at an address, or "" if this node doesn't know it. Transports need
// that id.
func (n *Node) NodeAt(address string) string {
	if n.membership == nil {
		return ""
	}
	return n.membership.addresses.nodeAt(address, serversOf(n.raft))
}
