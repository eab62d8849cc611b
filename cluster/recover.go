package cluster

import (
	"errors"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Recovered says what came of a recovery.
type Recovered struct {
	Node       string
	Cluster    string   // the new cluster's id
	Generation uint64   // its epochs are greater than any epoch of a lower generation
	From       string   // the id of the cluster that lost its majority
	Gone       []string // the ids of the other nodes, none of which can come back
	Sessions   int
}

// Recover makes the node in a directory a cluster of its own, when the majority of its cluster is lost
// for good. The node mustn't run. Recover keeps the registry as this node has it. A write that other
// nodes had acknowledged is lost if this node hadn't received it. A write that this node had received
// is kept, even if it was never acknowledged. If several nodes are left, recover the node with the
// longest log (Overview.Last), and let the other nodes join it anew.
//
// The other nodes are recorded as having left, and the cluster has a new id. If they come
// back, they're refused with wrong_cluster, on both sides, and nothing they send reaches
// this node's log. They may still be a majority to each other, and serve the same sessions:
// so they must not come back. All epochs are greater than any before.
//
// Recover also accepts the loss in a damaged log, for which [Open] has refused to start: the node keeps all that
// is sound. A host that never had other nodes keeps its cluster's id.
//
// A session's checkpoint may not be its last one afterwards. The session isn't told of that loss if this node had
// never learned that the session uses its memory.
//
// Errors: invalid_arguments where there is no node; conflict when it runs, or is the only
// member already and has lost nothing; those of [Open].
func Recover(dir string) (r Recovered, err error) {
	_, known, err := readIdentity(dir)
	if err != nil {
		return r, openError(dir, err)
	}
	if !known {
		return r, errdefs.New(errdefs.InvalidArguments, "there's no node in %s", dir)
	}
	failed := func(cause error) { err = cause }
	d := newDisk(dir, hclog.NewNullLogger(), failed)
	err = d.open(d.acceptLoss)
	if err != nil {
		return r, openError(dir, err)
	}
	leaveErr := errors.New("the log can't be read")
	var working sync.WaitGroup // a goroutine that the store may end: see store.must
	working.Go(func() {
		leaveErr = boltfile.Guard(func() (err error) {
			r, err = d.leaveOthers()
			return err
		})
	})
	working.Wait()
	if err = firstOf(err, leaveErr, d.close()); err != nil {
		return Recovered{}, openError(dir, err)
	}
	return r, nil
}

// BeginAfterLoss is [NodeID] for a missing or empty directory that has had a registry. It accepts that loss: the next
// [Open] makes an empty registry, and [Node.DamageWarning] tells of the loss.
func BeginAfterLoss(dir string) (node string, err error) {
	d := &disk{dir: dir}
	err = d.openIdentity()
	if err == nil {
		err = d.change(func(id *identity) { id.Loss = lostAll })
	}
	if err != nil {
		return "", openError(dir, err)
	}
	return d.identity.ID, nil
}

// leaveOthers takes the other nodes out of Raft's configuration and of the registry. The new identity
// is on disk first: if this process ends in between, nothing goes on under the old identity, and a
// second try completes the recovery.
func (d *disk) leaveOthers() (Recovered, error) {
	was := d.identity
	if d.loss == lostMore && !was.Member {
		return d.reportAlone()
	}
	cfg := (&Node{id: was.ID, log: d.log, timing: timing{TimingLAN, 1}}).raftConfig()
	_, trans := raft.NewInmemTransport(raft.ServerAddress(was.ID))
	servers, err := raft.GetConfiguration(cfg, fsm.New(replicated.LatestRules, func(error) {}), d.logs, d.logs, d.snapshots, trans)
	if err != nil {
		return Recovered{}, err
	}
	isWhole := d.loss != lostMore && !was.Owed.isSet() // A damaged log may lack the other nodes.
	if isWhole && len(servers.Servers) == 1 && string(servers.Servers[0].ID) == was.ID {
		e := errdefs.New(errdefs.Conflict, "node %s is the only member of its cluster already", was.ID)
		e.Hint = "start it"
		return Recovered{}, e
	}
	next := newUUID()
	if err := d.raiseGeneration(); err != nil {
		return Recovered{}, err
	}
	if err := d.recordCluster(next, asMember); err != nil {
		return Recovered{}, err
	}
	survivor := &recoveryMachine{Machine: fsm.New(replicated.LatestRules, func(error) {}), id: d.identity}
	if err := raft.RecoverCluster(cfg, survivor, d.logs, d.logs, d.snapshots, trans, aloneConfiguration(was.ID)); err != nil {
		return Recovered{}, err
	}
	return survivor.report(was), d.change(func(id *identity) { id.Owed = owedEntries{} })
}

// reportAlone describes the registry of a host without other nodes, whose loss was accepted.
func (d *disk) reportAlone() (Recovered, error) {
	s, err := d.loadSnapshot(d.newest.ID)
	if err != nil {
		return Recovered{}, err
	}
	return Recovered{Node: d.identity.ID, Cluster: s.Cluster(), From: s.Cluster(), Generation: s.Generation(), Sessions: s.Sessions()}, nil
}

// recoveryMachine is a state machine whose snapshot says that only one node is left. The
// majority may have given out epochs that this node never heard of, so the generation
// grows.
type recoveryMachine struct {
	*fsm.Machine

	id   identity
	last *fsm.Snapshot
	gone []string
}

// Snapshot implements [raft.FSM].
func (s *recoveryMachine) Snapshot() (raft.FSMSnapshot, error) {
	last, err := s.Copy()
	if err != nil {
		return nil, err
	}
	s.gone = last.KeepOnly(s.id.ID, s.id.Cluster, s.id.Generation)
	s.last = last
	return last, nil
}

func (s *recoveryMachine) report(was identity) Recovered {
	return Recovered{
		Node: was.ID, Cluster: s.id.Cluster, Generation: s.last.Generation(), From: was.Cluster,
		Gone: s.gone, Sessions: s.last.Sessions(),
	}
}
