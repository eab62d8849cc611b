package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// enqueueWait is how long Raft may take to accept an entry. After that time the proposer checks
// whether the node has ended.
const enqueueWait = 100 * time.Millisecond

// raftConfig has Raft take snapshots early: after 512 entries, checked every 30 to 60 s. Beside that,
// compactLog has Raft take a snapshot when much was written. A damaged log is mended from the
// snapshots. A snapshot of 10,000 sessions takes 27 ms, and stops the state machine for 0.4 ms of that
// time.
func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.ID())
	c.HeartbeatTimeout = n.timing.scale(heartbeat)
	c.ElectionTimeout = n.timing.scale(heartbeat)
	if n.abstention.isActive() {
		c.HeartbeatTimeout, c.ElectionTimeout = neverStand, neverStand
	}
	c.LeaderLeaseTimeout = n.timing.scale(leaderLease)
	c.CommitTimeout = 25 * time.Millisecond
	c.SnapshotInterval = 30 * time.Second
	c.SnapshotThreshold = 512
	c.TrailingLogs = keepEntries
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = quietLog(n.log)
	return c
}

// startRaft starts Raft, with this node as the only voter where there is no log yet. It
// runs on a goroutine of its own, which the store may end: see store.must.
func (n *Node) startRaft() error {
	err := errors.New("raft ended at its start")
	var starting sync.WaitGroup
	starting.Go(func() { err = boltfile.Guard(n.newRaft) })
	starting.Wait()
	return err
}

// transport is what carries Raft's messages.
type transport interface {
	raft.Transport
	raft.WithClose
}

// openTransport gives Raft its transport, and returns this node's address on it. Without a membership,
// the transport reaches no other node.
func (n *Node) openTransport() raft.ServerAddress {
	if n.membership == nil {
		address, alone := raft.NewInmemTransport(raft.ServerAddress(n.ID()))
		alone.Connect(address, alone)
		n.trans = alone
		return address
	}
	n.trans = newGuardedTransport(n.raftTransport(n.membership.addresses), n.membership.cluster, n.disk.watchdog.hangs, n.abstention, n.timing)
	return n.trans.LocalAddr()
}

func (n *Node) newRaft() error {
	address := n.openTransport()
	cfg, s := n.raftConfig(), n.disk.watchdog
	existing, err := raft.HasExistingState(s, s, n.disk.snapshots)
	if err != nil {
		return err
	}
	if !existing && n.cfg.Join == nil {
		alone := raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: cfg.LocalID, Address: address}}}
		if err := raft.BootstrapCluster(cfg, s, s, n.disk.snapshots, n.trans, alone); err != nil {
			return err
		}
	}
	moved := map[string]string{}
	if n.membership != nil {
		moved = n.disk.movedAddresses()
	}
	n.raft, err = raft.NewRaft(cfg, n.machine, s, s, n.disk.snapshots, n.trans)
	if g, ok := n.trans.(*guardedTransport); ok {
		g.raft.Store(n.raft)
	}
	for id, address := range moved { // after the snapshot was loaded: note compares with its rows
		n.membership.addresses.note(id, address)
	}
	return err
}

// catchUp waits until this node has applied what the registry had before the call. A node of several
// registers its start for that. A sole node becomes the leader, and has applied its whole log when an
// entry of this term is applied.
func (n *Node) catchUp(ctx context.Context) error {
	catchUp := n.catchUpAlone
	if n.membership != nil {
		catchUp = n.membership.catchUp
	}
	if err := catchUp(ctx); err != nil {
		return err
	}
	if err := n.endAbstention(); err != nil {
		return err
	}
	return n.disk.change(func(id *identity) { id.Loss, id.Owed = lostNothing, owedEntries{} })
}

func (n *Node) catchUpAlone(ctx context.Context) error {
	if err := n.checkMembers(); err != nil {
		return err
	}
	n.callElection()
	select {
	case <-n.raft.LeaderCh():
	case <-n.ending:
		return n.ended()
	case <-ctx.Done():
		return notWrittenError(ctx)
	}
	if err := n.proposeFirst(ctx); err != nil {
		return err
	}
	if err := n.raiseLevel(ctx, n.raft.CurrentTerm()); err != nil {
		return err
	}
	return n.disk.noteGeneration(n.machine.Generation())
}

// proposeFirst waits for as long as ctx lasts. Raft takes no entry while it writes the first of its term, and a disk
// is often busy when its machine starts.
func (n *Node) proposeFirst(ctx context.Context) error {
	for {
		_, err := n.proposer.propose(ctx, fsm.RaiseGeneration(n.disk.identity.Generation))
		if errdefs.ReasonOf(err) != errdefs.NoQuorum || n.failure() != nil {
			return err
		}
	}
}

// checkMembers makes sure that the log belongs to this node alone.
func (n *Node) checkMembers() error {
	future := n.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return err
	}
	servers := future.Configuration().Servers
	if n.isSoleMember() {
		return nil
	}
	e := errdefs.New(errdefs.WrongCluster, "the registry in %s isn't that of node %s alone: %+v", n.cfg.Dir, n.ID(), servers)
	e.Hint = identityFile + " and " + logFile + " belong together"
	return e
}

// callElection has Raft stand for election now, with the message by which a leader hands
// over. So a start takes 10 ms. A sole voter would otherwise wait 300 to 600 ms for a
// heartbeat, and shorter timeouts would cost an idle host 50 wake-ups a second. If the
// election fails, Raft calls the next one itself.
func (n *Node) callElection() {
	request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.ID()), Addr: []byte(n.trans.LocalAddr()),
	}}
	err := n.trans.TimeoutNow(raft.ServerID(n.ID()), n.trans.LocalAddr(), request, &raft.TimeoutNowResponse{})
	if err != nil {
		n.log.Debug("the election takes its time", "error", err)
	}
}

// apply proposes an entry and blocks until it's applied, or can't be.
func (n *Node) apply(data []byte) ([]fsm.Outcome, uint64, error) {
	if err := n.stuck(); err != nil {
		return nil, 0, err
	}
	if n.membership != nil {
		return n.membership.applyOrForward(data)
	}
	return n.applyHere(data)
}

// applyHere has this node's Raft apply an entry. It fails unless this node leads.
func (n *Node) applyHere(data []byte) ([]fsm.Outcome, uint64, error) {
	var future raft.ApplyFuture
	var err error
	n.groups.share(func() {
		future = n.raft.Apply(data, enqueueWait)
		err = future.Error()
	})
	if err != nil {
		return nil, 0, err
	}
	switch response := future.Response().(type) {
	case []fsm.Outcome:
		return response, future.Index(), nil
	case error:
		return nil, 0, response
	}
	return nil, 0, fmt.Errorf("raft answered with a %T", future.Response())
}

// pauseRaft implements entryGroups.pause.
func (n *Node) pauseRaft() (resume func()) {
	if g, ok := n.trans.(*guardedTransport); ok && n.raft.State() == raft.Leader {
		return g.occupy()
	}
	return func() {}
}

// lastSnapshot keeps the registry in a second file, for a start that finds the log damaged. The
// snapshot also shortens what the next start has to read. If the snapshot takes too long, lastSnapshot
// returns, and Raft's shutdown ends the snapshot. last is done once the snapshot has ended.
func (n *Node) lastSnapshot(last *sync.WaitGroup) {
	taken := make(chan struct{})
	last.Go(func() {
		defer close(taken)
		if err := n.raft.Snapshot().Error(); err != nil {
			n.log.Warn("no snapshot at the end", "error", err)
		}
	})
	select {
	case <-taken:
	case <-time.After(closeWait):
	}
}

// serversOf returns Raft's present configuration, or nil if Raft has ended.
func serversOf(r *raft.Raft) []raft.Server {
	future := r.GetConfiguration()
	if future.Error() != nil {
		return nil
	}
	return future.Configuration().Servers
}

// raiseLevel raises the level of rules to the highest that all nodes know, and gives the cluster an id
// if it has none. The last node to be upgraded is often a follower, so the leader calls raiseLevel
// whenever a node has changed. A sole node does so at its start.
func (n *Node) raiseLevel(ctx context.Context, term uint64) error {
	known := n.cfg.MaxRules
	level, cluster := n.machine.Level()
	for _, row := range n.machine.Members() {
		if row.Status != fsm.StatusLeft {
			known = min(known, row.MaxVersion)
		}
	}
	if known <= level && cluster != "" {
		return nil
	}
	_, err := n.proposer.do(ctx, fsm.SetFeatureLevel(max(known, level), newUUID(), term))
	return err
}
